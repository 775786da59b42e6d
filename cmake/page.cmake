# The files of the status page (src/server/monitor/page) are embedded in the program.
set(page ${CMAKE_SOURCE_DIR}/src/server/monitor/page)
file(GLOB page_files CONFIGURE_DEPENDS ${page}/*.html ${page}/*.css ${page}/*.js)
block()
    foreach(path ${page_files})
        cmake_path(GET path FILENAME name)
        string(MAKE_C_IDENTIFIER ${name} array)
        string(APPEND arrays "static const uint8_t ${array}[] = {\n#embed \"${path}\"\n};\n")
        string(APPEND rows "    {\"${name}\", ${array}, sizeof(${array})},\n")
    endforeach()
    file(GENERATE OUTPUT pages.c CONTENT
         "#include \"server/monitor/pages.h\"\n\n${arrays}\nconst struct page pages[] = {\n${rows}    {},\n};\n")
endblock()
target_sources(gramme_server PRIVATE ${CMAKE_BINARY_DIR}/pages.c)
