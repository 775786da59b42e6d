# Linking costs more than compiling a test, so the tests of a folder are one program. Each is still a process of its own:
# the program runs the one test that it is told.

# These have a BUDGET (budget.h), and the label `long`. All others take longer to be optimised than to run.
set(GRAMME_LONG_TESTS
    core/test_gossip_rounds sim/test_forced_removal tree/test_model
    ring/test_ring_changes ring/test_ring_history sim/test_seeds
    transcript/test_large transcript/test_soak types/test_collection
    rocksdb/test_journal_power types/test_stream_groups)

# test_labels(<result> <folder>/<test_x> <label>...)
function(test_labels result test)
    set(${result} ${ARGN})
    if(test IN_LIST GRAMME_LONG_TESTS)
        list(APPEND ${result} long)
    endif()
    return(PROPAGATE ${result})
endfunction()

# test_program(<program> LIBRARIES <library>... SOURCES <test_x.c>...)
# Makes tests/<program>. `<program> test_x` runs the main of test_x.c.
function(test_program program)
    cmake_parse_arguments(PROGRAM "" "" "LIBRARIES;SOURCES" ${ARGN})
    set(declarations)
    set(rows)
    foreach(source ${PROGRAM_SOURCES})
        get_filename_component(name ${source} NAME_WE)
        string(APPEND declarations "int ${name}_main(void);\n")
        string(APPEND rows "    {\"${name}\", ${name}_main},\n")
        string(REGEX REPLACE "_tests$" "" folder ${program})
        set(options -include ${CMAKE_SOURCE_DIR}/tests/main_of_many.h)
        if(NOT ${folder}/${name} IN_LIST GRAMME_LONG_TESTS)
            list(APPEND options -O0)
        endif()
        set_source_files_properties(${source} PROPERTIES
            COMPILE_DEFINITIONS TEST_MAIN=${name}_main
            COMPILE_OPTIONS "${options}")
    endforeach()
    configure_file(${CMAKE_SOURCE_DIR}/tests/main_of_many.c.in ${CMAKE_CURRENT_BINARY_DIR}/${program}.c @ONLY)
    add_executable(${program} ${PROGRAM_SOURCES} ${CMAKE_CURRENT_BINARY_DIR}/${program}.c)
    target_include_directories(${program} PRIVATE ${CMAKE_SOURCE_DIR}/tests)
    if(GRAMME_SANITIZE)
        target_compile_definitions(${program} PRIVATE GRAMME_SANITIZED)
    endif()
    target_link_libraries(${program} PRIVATE ${PROGRAM_LIBRARIES} PkgConfig::cmocka)
    set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    add_dependencies(unit_tests ${program})
endfunction()
