# The target `llhttp`, which parses HTTP for the DynamoDB API. Debian 13 has the library in libllhttp-dev. Debian 12 has
# only its C sources, in node-llhttp.
pkg_check_modules(libllhttp QUIET IMPORTED_TARGET libllhttp)
if(libllhttp_FOUND)
    add_library(llhttp ALIAS PkgConfig::libllhttp)
    return()
endif()

find_path(LLHTTP_SOURCES llhttp.c PATHS /usr/share/llhttp)
find_path(LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp)
if(NOT LLHTTP_SOURCES OR NOT LLHTTP_INCLUDE)
    message(FATAL_ERROR "llhttp was not found. Install libllhttp-dev, or node-llhttp on Debian 12.")
endif()
add_library(llhttp STATIC ${LLHTTP_SOURCES}/llhttp.c ${LLHTTP_SOURCES}/api.c ${LLHTTP_SOURCES}/http.c)
target_include_directories(llhttp SYSTEM PUBLIC ${LLHTTP_INCLUDE})
# Strict mode refuses requests that a proxy could read differently. It is the only mode from version 9 on.
target_compile_definitions(llhttp PUBLIC LLHTTP_STRICT_MODE=1)
# The generated code is not written for our warnings. It also calls its callbacks through pointers of another type.
target_compile_options(llhttp PRIVATE -w)
if(GRAMME_SANITIZE AND CMAKE_C_COMPILER_ID STREQUAL "Clang")
    target_compile_options(llhttp PRIVATE -fno-sanitize=function)
endif()
