cmake_minimum_required(VERSION 4.4)
project(Gramme VERSION 0.6.0 LANGUAGES C)

option(GRAMME_PURE_ONLY "Build only the layers that need neither RocksDB nor libuv" OFF)
set(GRAMME_SANITIZE "" CACHE STRING "Sanitizers for the whole build, comma separated, as for -fsanitize=")
option(GRAMME_FUZZ "Build the fuzz targets with libFuzzer (clang) instead of the replay driver" OFF)
option(GRAMME_COVERAGE "Instrument for gcov" OFF)
# CI sets the variable. Elsewhere the new warnings of a newer compiler must not stop a build.
option(GRAMME_WERROR "Treat warnings as errors" $ENV{GRAMME_STRICT})
option(BUILD_TESTING "Build the tests, where cmocka is installed" ON)

include(cmake/flags.cmake)
include(cmake/layer.cmake)

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(lz4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
# Linked statically: scripts run on what was tested, whatever a machine has.
find_path(LUA_INCLUDE lua.h PATH_SUFFIXES lua5.1 REQUIRED)
find_library(LUA_LIBRARY liblua5.1.a REQUIRED)
add_library(lua STATIC IMPORTED)
set_target_properties(lua PROPERTIES IMPORTED_LOCATION ${LUA_LIBRARY} INTERFACE_INCLUDE_DIRECTORIES ${LUA_INCLUDE}
    INTERFACE_LINK_LIBRARIES m)
# Sends Lua's string creation through src/script/string_interning.c.
target_link_options(lua INTERFACE LINKER:--wrap=luaS_newlstr)

find_package(ZLIB REQUIRED)
pkg_check_modules(yajl REQUIRED IMPORTED_TARGET yajl)
include(cmake/llhttp.cmake)

# Only called where the processor has AVX2.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    set_source_files_properties(src/base/hashing/hash_wide.c PROPERTIES COMPILE_OPTIONS -mavx2)
endif()
include(cmake/hot_files.cmake)

# The pure layers: no clock, socket, file or thread. Each may use those it names, and those they name.
gramme_layer(base PACKAGES PkgConfig::zstd m)
gramme_layer(users DEPENDS base)
gramme_layer(http DEPENDS base)
gramme_layer(tree DEPENDS base)
gramme_layer(rdb DEPENDS base)
gramme_layer(ring DEPENDS base)
gramme_layer(version DEPENDS ring)
gramme_layer(orset DEPENDS version tree)
gramme_layer(migration DEPENDS orset)
gramme_layer(wire DEPENDS version)
gramme_layer(types DEPENDS wire orset rdb)
gramme_layer(script DEPENDS wire PACKAGES lua)
gramme_header_layer(api core/api.h DEPENDS wire)
# The folders of the core, and its entry points.
gramme_layer(shared SOURCE src/core/shared DEPENDS api types users)
gramme_layer(links SOURCE src/core/links DEPENDS shared)
gramme_layer(replica SOURCE src/core/replica DEPENDS links)
gramme_layer(members SOURCE src/core/members DEPENDS links)
gramme_layer(queues SOURCE src/core/queues DEPENDS shared)
gramme_layer(regions SOURCE src/core/regions DEPENDS replica queues)
gramme_layer(upgrade SOURCE src/core/upgrade DEPENDS wire)
gramme_layer(consensus SOURCE src/core/consensus DEPENDS replica members upgrade)
gramme_layer(repair SOURCE src/core/repair DEPENDS regions consensus)
gramme_layer(admin SOURCE src/core/admin DEPENDS members http)
gramme_layer(apply SOURCE src/core/apply DEPENDS types)
gramme_layer(coordinator SOURCE src/core/coordinator DEPENDS apply regions consensus queues)
gramme_layer(routing SOURCE src/core/routing DEPENDS coordinator)
gramme_layer(queries SOURCE src/core/queries DEPENDS routing)
gramme_layer(transactions SOURCE src/core/transactions DEPENDS queries)
gramme_layer(eviction SOURCE src/core/eviction DEPENDS routing)
gramme_layer(expiry SOURCE src/core/expiry DEPENDS routing)
gramme_layer(tracking SOURCE src/core/tracking DEPENDS coordinator)
gramme_layer(core FLAT DEPENDS transactions eviction expiry repair tracking admin)
gramme_layer(store DEPENDS shared)
# A front end links the core, but can include only its API.
gramme_layer(front DEPENDS api types script users PACKAGES $<LINK_ONLY:gramme_core>)
gramme_layer(items DEPENDS base)
gramme_layer(tables DEPENDS api types items PACKAGES $<LINK_ONLY:gramme_core>)
gramme_layer(global DEPENDS tables)
gramme_layer(dynamodb DEPENDS global http users PACKAGES llhttp PkgConfig::yajl ZLIB::ZLIB)
gramme_layer(node DEPENDS front dynamodb core)

gramme_layer(sim SOURCE sim DEPENDS node store PACKAGES m)
gramme_main(gramme-sim SOURCE sim/main.c LAYER sim)
# For the tests and benchmarks that need the simulator's disk, but not the simulator.
add_library(simulated_disk STATIC EXCLUDE_FROM_ALL sim/world/memory_leaf.c)
target_include_directories(simulated_disk PUBLIC ${GRAMME_LAYER_INCLUDES}/sim)
target_link_libraries(simulated_disk PUBLIC gramme_store)
include(cmake/message_kinds.cmake)
include(cmake/mutant.cmake)
include(cmake/model.cmake)

if(NOT GRAMME_PURE_ONLY)
    include(cmake/rocksdb.cmake)
    pkg_check_modules(libuv REQUIRED IMPORTED_TARGET libuv)
    pkg_check_modules(jansson REQUIRED IMPORTED_TARGET jansson)
    pkg_check_modules(openssl REQUIRED IMPORTED_TARGET openssl)

    gramme_layer(rocksdb DEPENDS store PACKAGES PkgConfig::rocksdb PkgConfig::lz4 PkgConfig::zstd Threads::Threads
                 ${CMAKE_DL_LIBS})
    target_compile_definitions(gramme_rocksdb PRIVATE ${GRAMME_ROCKSDB_DEFINITIONS})
    gramme_layer(tls DEPENDS base PACKAGES PkgConfig::openssl)
    gramme_layer(server DEPENDS node store rocksdb tls http migration PACKAGES PkgConfig::libuv Threads::Threads m)
    include(cmake/page.cmake)
    # Only libcurl's headers are needed: src/cli/dynamodb/aws/aws_client.c loads the library on demand.
    pkg_check_modules(curl REQUIRED libcurl>=7.88)
    gramme_layer(cli DEPENDS server PACKAGES PkgConfig::jansson ${CMAKE_DL_LIBS})
    target_include_directories(gramme_cli SYSTEM PRIVATE ${curl_INCLUDE_DIRS})
    gramme_main(gramme SOURCE src/cli/main.c LAYER cli)

    # The next protocol, to upgrade a cluster to and back (tests/cluster/upgrade/test_upgrade.py); not shipped.
    gramme_main(gramme-next SOURCE src/cli/main.c LAYER cli)
    if(TARGET gramme-next)
        set_target_properties(gramme-next PROPERTIES EXCLUDE_FROM_ALL ON)
        target_compile_definitions(gramme-next PRIVATE GRAMME_PROTOCOL_VERSION=PROTOCOL_VERSION_NEXT)
    endif()

    # A sanitizer brings an allocator of its own; the two don't go together. One item, since CMake may reorder
    # several, and --no-as-needed, since it is RocksDB's allocations as much as ours that it is here for.
    if(TARGET gramme AND NOT GRAMME_SANITIZE)
        pkg_check_modules(jemalloc REQUIRED jemalloc)
        target_link_libraries(gramme PRIVATE -Wl,--push-state,--no-as-needed,-ljemalloc,--pop-state)
    endif()
endif()

include(cmake/bench.cmake)

# Who only builds to run needs no cmocka, and gets no tests.
pkg_check_modules(cmocka QUIET IMPORTED_TARGET cmocka)
if(cmocka_FOUND AND BUILD_TESTING)
    enable_testing()
    add_subdirectory(tests)
endif()
