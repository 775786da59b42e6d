# Scenarios name messages as the headers in src/wire do. This gives the scenario runner those names and their numbers.

file(GLOB_RECURSE wire_headers CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/wire/*.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${wire_headers})
set(message_kinds "")
foreach(header ${wire_headers})
    file(READ ${header} text)
    string(REGEX MATCHALL " MESSAGE_[A-Z_]+ =[ \n]+[0-9]+" kinds "${text}")
    list(TRANSFORM kinds REPLACE "MESSAGE_|[ \n]" "")
    list(APPEND message_kinds ${kinds})
endforeach()
list(JOIN message_kinds " " message_kinds)
set_source_files_properties(sim/play/fault_verbs.c PROPERTIES COMPILE_DEFINITIONS "MESSAGE_KINDS=\"${message_kinds}\"")
