# A layer is a static library that can include the headers of the layers it depends on, and no others.
#
# The build directory holds, per layer, layers/<layer>/ with one entry in it: a link <layer> to the layer's folder.
# That directory is what the layer gives to those who link it, so `#include "ring/ring.h"` compiles exactly where
# gramme_ring is linked, directly or through another layer.

set(GRAMME_LAYER_INCLUDES ${CMAKE_BINARY_DIR}/layers)

# gramme_layer(<name> [FLAT] [SOURCE <folder>] [DEPENDS <layer>...] [PACKAGES <target>...])
# Makes gramme_<name> of all C files under <folder> (src/<name> unless told), but for its main.c. FLAT: of those right in
# it, since the folders in it are layers of their own.
function(gramme_layer name)
    cmake_parse_arguments(LAYER "FLAT" "SOURCE" "DEPENDS;PACKAGES" ${ARGN})
    if(NOT LAYER_SOURCE)
        set(LAYER_SOURCE src/${name})
    endif()
    set(folder ${CMAKE_SOURCE_DIR}/${LAYER_SOURCE})

    set(includes ${GRAMME_LAYER_INCLUDES}/${name})
    file(MAKE_DIRECTORY ${folder} ${includes})
    file(CREATE_LINK ${folder} ${includes}/${name} SYMBOLIC)

    if(LAYER_FLAT)
        file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.c)
    else()
        file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.c)
    endif()
    list(REMOVE_ITEM sources ${folder}/main.c)
    set_property(GLOBAL APPEND PROPERTY GRAMME_SOURCES ${sources})

    list(TRANSFORM LAYER_DEPENDS PREPEND gramme_)
    if(sources)
        add_library(gramme_${name} STATIC ${sources})
        set(scope PUBLIC)
    else()
        add_library(gramme_${name} INTERFACE)
        set(scope INTERFACE)
    endif()
    target_include_directories(gramme_${name} ${scope} ${includes})
    target_link_libraries(gramme_${name} ${scope} ${LAYER_DEPENDS} ${LAYER_PACKAGES})
endfunction()

# gramme_header_layer(<name> <header, relative to src> DEPENDS <layer>...)
# Makes gramme_<name>, which gives those who link it that one header, and no other of its folder.
function(gramme_header_layer name header)
    cmake_parse_arguments(LAYER "" "" "DEPENDS" ${ARGN})
    set(includes ${GRAMME_LAYER_INCLUDES}/${name})
    get_filename_component(folder ${includes}/${header} DIRECTORY)
    file(MAKE_DIRECTORY ${folder})
    file(CREATE_LINK ${CMAKE_SOURCE_DIR}/src/${header} ${includes}/${header} SYMBOLIC)
    list(TRANSFORM LAYER_DEPENDS PREPEND gramme_)
    add_library(gramme_${name} INTERFACE)
    target_include_directories(gramme_${name} INTERFACE ${includes})
    target_link_libraries(gramme_${name} INTERFACE ${LAYER_DEPENDS})
endfunction()

# gramme_main(<executable> SOURCE <file with main> LAYER <layer>)
function(gramme_main name)
    cmake_parse_arguments(MAIN "" "SOURCE;LAYER" "" ${ARGN})
    file(GLOB source CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${MAIN_SOURCE})
    if(source)
        add_executable(${name} ${source})
        target_link_libraries(${name} PRIVATE gramme_${MAIN_LAYER})
    endif()
endfunction()
