# Linking costs more than compiling a test, so the tests of a folder are one program. Each is still a process of its own:
# the program runs the one test that it is told.

# These have a BUDGET (budget.h), and the label `long`.
set(GRAMME_LONG_TESTS
    core/test_consensus core/test_gossip_rounds core/test_partition_log
    orset/test_costs orset/test_expiries
    ring/test_moves ring/test_replicas ring/test_ring ring/test_ring_changes ring/test_ring_history
    rocksdb/test_journal_power rocksdb/test_kill rocksdb/test_table_damage
    server/test_config
    sim/test_forced_removal sim/test_seeds
    transcript/test_large transcript/test_soak
    tree/test_model
    types/test_backends types/test_collection types/test_stream_groups
    version/test_context version/test_object
    wire/test_frame)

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
        # A test file takes longer to optimise than to run.
        set(options -include ${CMAKE_SOURCE_DIR}/tests/main_of_many.h -O0)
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
