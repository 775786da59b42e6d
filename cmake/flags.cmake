# Compiler flags for every target of the project.

if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16 OR
   CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 22)
    message(FATAL_ERROR "Gramme needs GCC 16 or Clang 22, but ${CMAKE_C_COMPILER} is ${CMAKE_C_COMPILER_VERSION}")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)

if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE Release)
endif()

# CMake's own Release flags define NDEBUG. Assertions stay on in what we ship. Backtraces and profiles need only
# lines and functions, and full debug information would add a quarter to the build time.
set(CMAKE_C_FLAGS_RELEASE "-O2 -g1")
set(CMAKE_C_FLAGS_DEBUG "-g3")
if(GRAMME_SANITIZE)
    # What sanitizers report is files and lines; more would only take longer to write and to link.
    set(CMAKE_C_FLAGS_RELEASE "-O2 -gline-tables-only")
    set(CMAKE_C_FLAGS_DEBUG "-gline-tables-only")
endif()

add_compile_definitions(_GNU_SOURCE GRAMME_VERSION="${PROJECT_VERSION}")
add_compile_options(
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes
    # Integer constants are declared as unnamed enums, and are meant to mix with doubles.
    $<$<C_COMPILER_ID:Clang>:-Wno-enum-float-conversion>
    $<$<BOOL:${GRAMME_WERROR}>:-Werror>
    -fno-omit-frame-pointer
    # Without this, GCC's `= {0}` clears only the first member of a union.
    $<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=unions>
    # __FILE__ in a failed assertion is then the path in the repository, wherever it was built.
    -fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)

if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT GRAMME_SANITIZE)
    add_compile_options(-fstack-protector-strong)
    add_link_options(-Wl,-z,relro -Wl,-z,now)
endif()

if(GRAMME_SANITIZE)
    add_compile_options(-fsanitize=${GRAMME_SANITIZE} -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${GRAMME_SANITIZE})
    # These builds link dozens of large programs, which lld does several times faster.
    include(CheckLinkerFlag)
    check_linker_flag(C -fuse-ld=lld GRAMME_HAS_LLD)
    add_link_options($<$<BOOL:${GRAMME_HAS_LLD}>:-fuse-ld=lld>)
endif()

if(GRAMME_SANITIZE MATCHES memory)
    add_compile_options(-fsanitize-ignorelist=${CMAKE_SOURCE_DIR}/cmake/lua.ignorelist)
endif()

if(GRAMME_FUZZ)
    add_compile_options(-fsanitize=fuzzer-no-link)
endif()

if(GRAMME_COVERAGE)
    add_compile_options(--coverage -fprofile-update=atomic)
    add_link_options(--coverage)
endif()
