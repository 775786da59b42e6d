# Benchmarks that need no cluster, run in short: that they work, and what they print. No figure is judged here.

if(TARGET placement)
    add_dependencies(unit_tests placement)
    add_test(NAME bench/placement
        COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_placement.py $<TARGET_FILE:placement>)
    set_tests_properties(bench/placement PROPERTIES
        LABELS "unit;bench" TIMEOUT 900 ENVIRONMENT "${GRAMME_SANITIZER_OPTIONS}")
endif()

test_program(bench_tests LIBRARIES gramme_bench SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/test_histogram.c)
add_test(NAME bench/test_histogram COMMAND bench_tests test_histogram)
set_tests_properties(bench/test_histogram PROPERTIES LABELS "unit;bench" ENVIRONMENT "${GRAMME_SANITIZER_OPTIONS}")
