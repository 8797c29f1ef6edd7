# enf_http: an HTTP/1.1 server on libuv and a blocking client. README.md explains the choice of llhttp.
add_library(enf_http STATIC http_client.c http_reader.c http_server.c http_url.c wiped_heap.c)
target_link_libraries(enf_http PUBLIC enf_base enf_net)

pkg_check_modules(LLHTTP QUIET IMPORTED_TARGET libllhttp>=8.1)
if(LLHTTP_FOUND)
  target_link_libraries(enf_http PRIVATE PkgConfig::LLHTTP)
  return()
endif()

# Debian 12 packages llhttp only as C sources.
find_path(LLHTTP_SOURCE_DIR llhttp.c PATHS /usr/share/llhttp)
find_path(LLHTTP_HEADER_DIR llhttp.h PATHS /usr/share/include/llhttp)
if(NOT LLHTTP_SOURCE_DIR OR NOT LLHTTP_HEADER_DIR)
  message(FATAL_ERROR "llhttp 8.1 or later was not found: install libllhttp-dev, or on Debian 12 node-llhttp")
endif()
add_library(llhttp_sources STATIC ${LLHTTP_SOURCE_DIR}/api.c ${LLHTTP_SOURCE_DIR}/http.c ${LLHTTP_SOURCE_DIR}/llhttp.c)
target_include_directories(llhttp_sources SYSTEM PUBLIC ${LLHTTP_HEADER_DIR})
target_compile_options(llhttp_sources PRIVATE -w) # our warning flags are for our own code
target_link_libraries(enf_http PRIVATE llhttp_sources)
