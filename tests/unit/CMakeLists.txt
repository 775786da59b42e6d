# The tests/unit/<layer>/test_<module>.c are one program, <layer>_tests, linked to their layer and those below. Each is a
# ctest <layer>/test_<module> with the labels "unit" and <layer>. Other C files in a layer's folder help all its tests.

foreach(layer base users http tree rdb ring version orset migration wire types script front items tables global dynamodb core store api sim rocksdb tls server cli)
    if(NOT TARGET gramme_${layer})
        continue()
    endif()
    # Debian's Lua is not instrumented: MSan would take all that it wrote for uninitialised.
    if(layer STREQUAL script AND GRAMME_SANITIZE MATCHES memory)
        continue()
    endif()
    set(folder ${CMAKE_CURRENT_SOURCE_DIR}/${layer})
    file(GLOB_RECURSE tests CONFIGURE_DEPENDS ${folder}/test_*.c)
    file(GLOB_RECURSE helpers CONFIGURE_DEPENDS ${folder}/*.c)
    if(GRAMME_SANITIZE MATCHES memory)
        list(REMOVE_ITEM tests ${folder}/test_front_scripts.c ${folder}/test_dynamodb.c) # Lua and YAJL
    endif()
    if(NOT tests)
        continue()
    endif()
    list(FILTER helpers EXCLUDE REGEX "/test_[^/]*$")

    test_program(${layer}_tests LIBRARIES gramme_${layer} SOURCES ${tests})
    target_sources(${layer}_tests PRIVATE ${helpers})
    target_include_directories(${layer}_tests PRIVATE ${folder})
    if(layer MATCHES "^(version|orset|migration|types|front|cli)$")
        target_link_libraries(${layer}_tests PRIVATE old_elements)
    endif()
    if(layer MATCHES "^(store|api|global|rocksdb)$")
        target_link_libraries(${layer}_tests PRIVATE simulated_disk)
    endif()
    if(layer MATCHES "^(api|global)$") # a whole node without a front end
        target_link_libraries(${layer}_tests PRIVATE gramme_core gramme_store)
    endif()
    if(layer STREQUAL sim) # see sim/sloppy_requests.h
        target_link_options(sim_tests PRIVATE LINKER:--wrap=consistency_classify)
    endif()
    if(layer STREQUAL global)
        target_sources(global_tests PRIVATE api/tiny_cluster.c)
        target_include_directories(global_tests PRIVATE api)
    endif()
    if(layer STREQUAL server) # which needs certificates too
        target_sources(${layer}_tests PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/tls/authority.c)
        target_include_directories(${layer}_tests PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/tls)
    endif()
    if(layer STREQUAL cli) # the picture is tested on generated rings
        target_sources(${layer}_tests PRIVATE ring/histories.c ring/ring_check.c)
    endif()
    if(layer STREQUAL types) # consumer groups are tested on several replicas
        target_sources(${layer}_tests PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/orset/orset_rig.c)
        target_include_directories(${layer}_tests PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/orset)
    endif()
    foreach(source ${tests})
        get_filename_component(name ${source} NAME_WE)
        add_test(NAME ${layer}/${name} COMMAND ${layer}_tests ${name})
        test_labels(labels ${layer}/${name} unit ${layer})
        # The limit only ends a hang. Some suites run at idle priority, and can wait for a core for many minutes.
        set_tests_properties(${layer}/${name} PROPERTIES
            LABELS "${labels}" TIMEOUT 3000 ENVIRONMENT "${GRAMME_SANITIZER_OPTIONS}")
    endforeach()
endforeach()
