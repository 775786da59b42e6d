# tests/fuzz/fuzz_<name>.c defines LLVMFuzzerTestOneInput. With GRAMME_FUZZ it becomes a libFuzzer program; in every
# other build it gets a main that replays files, and a ctest (label "fuzz") feeds it the folder corpus/<name>.

add_custom_target(fuzz_targets)
add_library(replay_main OBJECT EXCLUDE_FROM_ALL replay_main.c)
# Replaying proves little without a sanitizer, so other builds compile these programs only on request.
if(NOT GRAMME_SANITIZE AND NOT GRAMME_COVERAGE)
    set(on_request EXCLUDE_FROM_ALL)
endif()

file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_*.c)
foreach(source ${sources})
    get_filename_component(target ${source} NAME_WE)
    string(REGEX REPLACE "^fuzz_" "" name ${target})

    add_executable(${target} ${on_request} ${source})
    add_dependencies(fuzz_targets ${target})
    target_compile_options(${target} PRIVATE -Wno-missing-prototypes)
    target_link_libraries(${target} PRIVATE gramme_node gramme_store gramme_http old_elements)
    if(name STREQUAL config AND TARGET gramme_server)
        target_link_libraries(${target} PRIVATE gramme_server)
    elseif(name STREQUAL config)
        # The server's layer is not built for fuzzing. The reader of configurations needs no more of it than this.
        set(reader ${CMAKE_SOURCE_DIR}/src/server)
        file(GLOB reader_sources CONFIGURE_DEPENDS ${reader}/config/*.c ${reader}/config.c ${reader}/config_text.c
             ${reader}/folder.c ${reader}/memory.c ${reader}/control_group.c)
        target_sources(${target} PRIVATE ${reader_sources})
        target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src)
        target_compile_definitions(${target} PRIVATE _GNU_SOURCE)
    endif()
    if(name STREQUAL file_check)
        set(engine ${CMAKE_SOURCE_DIR}/src/rocksdb)
        target_sources(${target} PRIVATE ${engine}/crc32c.c ${engine}/scrub/file_check.c ${engine}/scrub/spare_format.c
                                         ${engine}/space/file_keys.c)
        target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src)
        target_compile_definitions(${target} PRIVATE _GNU_SOURCE)
        target_link_libraries(${target} PRIVATE PkgConfig::lz4 PkgConfig::zstd Threads::Threads)
    endif()
    if(name STREQUAL tls_names)
        target_sources(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src/tls/names.c)
        target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src)
    endif()
    if(name STREQUAL aws_profile)
        target_sources(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src/cli/dynamodb/aws_profile.c
                                         ${CMAKE_SOURCE_DIR}/src/cli/remote/reply.c)
        target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src)
        target_compile_definitions(${target} PRIVATE _GNU_SOURCE)
    endif()
    if(name STREQUAL dynamodb_service)
        target_sources(${target} PRIVATE ${CMAKE_SOURCE_DIR}/tests/unit/api/tiny_cluster.c)
        target_link_libraries(${target} PRIVATE simulated_disk)
    endif()
    if(name STREQUAL journal)
        target_sources(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src/rocksdb/generation.c
                                         ${CMAKE_SOURCE_DIR}/src/rocksdb/journal_correction.c
                                         ${CMAKE_SOURCE_DIR}/src/rocksdb/journal_frame.c
                                         ${CMAKE_SOURCE_DIR}/src/rocksdb/pace.c
                                         ${CMAKE_SOURCE_DIR}/src/rocksdb/patch_chain.c
                                         ${CMAKE_SOURCE_DIR}/src/rocksdb/work_queue.c)
        target_include_directories(${target} PRIVATE ${CMAKE_SOURCE_DIR}/src)
        target_compile_definitions(${target} PRIVATE _GNU_SOURCE)
    endif()
    set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    if(GRAMME_FUZZ)
        target_link_options(${target} PRIVATE -fsanitize=fuzzer)
        continue()
    endif()
    target_link_libraries(${target} PRIVATE replay_main)
    if(on_request)
        continue()
    endif()
    add_test(NAME fuzz/${name} COMMAND ${target} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(fuzz/${name} PROPERTIES LABELS "fuzz" TIMEOUT 900 ENVIRONMENT "${GRAMME_SANITIZER_OPTIONS}")
endforeach()
