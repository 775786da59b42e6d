# The simulator over deliberately broken rules. With GRAMME_MUTANTS defined, the pure layers compile in switches that
# turn single rules off; a simulator that doesn't notice one of them is a simulator that checks nothing.
#
# Only the files that name a switch are compiled a second time. The linker takes these objects before it looks into the
# archives for what is left, and no archive holds one, so none can find its way into what is shipped. Which files those
# are is found out here: `scripts/test mutants` configures anew.

add_library(mutant_switches INTERFACE)
target_compile_definitions(mutant_switches INTERFACE GRAMME_MUTANTS)
target_compile_options(mutant_switches INTERFACE -include sim/mutants.h)
target_include_directories(mutant_switches INTERFACE ${GRAMME_LAYER_INCLUDES}/sim)

set(mutant_sources)
get_property(sources GLOBAL PROPERTY GRAMME_SOURCES) # of all layers so far: the pure ones, and the simulator
foreach(source ${sources})
    file(STRINGS ${source} switches REGEX "MUTANT\\(|GRAMME_MUTANTS|mutant_active" LIMIT_COUNT 1)
    if(switches)
        list(APPEND mutant_sources ${source})
    endif()
endforeach()

if(TARGET gramme-sim)
    add_executable(gramme-sim-mutant EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/sim/main.c ${mutant_sources})
    # These files take longer to optimise fully than all searches for their bugs take to run.
    target_compile_options(gramme-sim-mutant PRIVATE $<$<CONFIG:Release>:-O1>)
    target_link_libraries(gramme-sim-mutant PRIVATE gramme_sim mutant_switches)
endif()
