# The random model of collections. Like the simulator's mutants (cmake/mutant.cmake), it compiles the files that have
# switches a second time, and the linker takes those objects before it looks into the archives.

file(GLOB model_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/models/collections/*.c)
set(model_mutant_sources ${mutant_sources})
list(FILTER model_mutant_sources INCLUDE REGEX "/src/(base|orset)/|/sim/mutants.c$")

add_executable(collection-model EXCLUDE_FROM_ALL ${model_sources} ${model_mutant_sources})
target_link_libraries(collection-model PRIVATE gramme_orset mutant_switches)
