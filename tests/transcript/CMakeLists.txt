# tests/transcript/test_<path>.c: one shard, with a test that plays everybody else, step by step. The other C files here
# are the harness. Each is a ctest transcript/test_<path> with the labels "unit" and "transcript".

if(NOT TARGET gramme_core)
    return()
endif()

set(folder ${CMAKE_CURRENT_SOURCE_DIR})
file(GLOB tests CONFIGURE_DEPENDS ${folder}/test_*.c)
file(GLOB helpers CONFIGURE_DEPENDS ${folder}/core_*.c)
add_library(gramme_core_harness STATIC ${helpers})
target_include_directories(gramme_core_harness PUBLIC ${folder})
target_include_directories(gramme_core_harness PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(gramme_core_harness PUBLIC gramme_node PkgConfig::cmocka)
# For rig_new_sloppy().
target_link_options(gramme_core_harness INTERFACE LINKER:--wrap=consistency_classify)
if(GRAMME_SANITIZE) # see cmake/hot_files.cmake
    set_source_files_properties(core_harness.c core_peers.c PROPERTIES COMPILE_OPTIONS -O1)
endif()

test_program(transcript_tests LIBRARIES gramme_core_harness old_elements SOURCES ${tests})
foreach(source ${tests})
    get_filename_component(name ${source} NAME_WE)
    add_test(NAME transcript/${name} COMMAND transcript_tests ${name})
    test_labels(labels transcript/${name} unit transcript)
    set_tests_properties(transcript/${name} PROPERTIES
        LABELS "${labels}" TIMEOUT 900 ENVIRONMENT "${GRAMME_SANITIZER_OPTIONS}")
endforeach()
