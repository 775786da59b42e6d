# With a sanitizer, optimising a file triples its compile time, and most files run for less time than that in all tests
# together. So the sanitizer builds optimise only the files below. Add a file if `perf` shows that the tests spend more
# than about a second in it.

if(NOT GRAMME_SANITIZE OR GRAMME_FUZZ)
    return()
endif()

# The other files call a function for each of ASan's checks, which compiles faster than the inlined check.
set(hot_options -O1)
if(GRAMME_SANITIZE MATCHES address AND CMAKE_C_COMPILER_ID STREQUAL "Clang")
    add_compile_options(-fsanitize-address-outline-instrumentation)
    list(APPEND hot_options -fno-sanitize-address-outline-instrumentation)
endif()

# optimise(<folder> <name or pattern, without .c>...)
function(optimise folder)
    foreach(pattern ${ARGN})
        file(GLOB sources ${CMAKE_SOURCE_DIR}/${folder}/${pattern}.c)
        if(NOT sources)
            message(FATAL_ERROR "cmake/hot_files.cmake names ${folder}/${pattern}.c, which does not exist")
        endif()
        set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS ${hot_options})
    endforeach()
endfunction()

optimise(src/base arena blobs buffer codec hashing/hash hashing/hash_wide heap map pool rng timers view)
optimise(src/rocksdb crc32c wal/generation wal/journal_frame)
optimise(src/store memory_table)

# The simulator.
if(GRAMME_SANITIZE MATCHES "address|memory")
    optimise(sim/world network node world)
    optimise(src/core greeting steps routing/router links/detector links/lane replica/due)
    optimise(src/core/members tables/table_changes)
    optimise(src/front call command monitoring/latency pending/pending session)
    optimise(src/ring ring)
    optimise(src/store group_commit memory_engine object_buffer record_cache store)
    optimise(src/version object_codec)
    optimise(src/wire frame message resp/resp*)
endif()

# The property tests.
if(GRAMME_SANITIZE MATCHES address)
    optimise(src/base name_index text/decimal text/pattern values/bits values/geohash values/hyperloglog)
    optimise(src/core members/gossip/gossip repair/hints repair/purge/reaper replica/replica shared/cleanup)
    optimise(src/front monitoring/monitors)
    optimise(src/orset cell cell_codec dot_set header keys orset write)
    optimise(src/ring *)
    optimise(src/script libraries/json_writer libraries/string_library machine reply string_interning)
    optimise(src/tree *)
    optimise(src/types collection object_source)
    optimise(src/version context element object)
endif()
