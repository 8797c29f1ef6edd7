# A project that embeds libenfilade: installed (-DWANT=VERSION), from a folder (-DFOLDER=) or from a git URL (-DURL=).
cmake_minimum_required(VERSION 4.4)
project(host C)

# Things of its own whose names Enfilade has too.
option(TESTS "" ON)
option(MUTANTS "" ON)
add_custom_target(manual)
add_custom_target(enfilade)
find_package(OpenSSL REQUIRED)
add_compile_definitions(NDEBUG)

if(URL)
  include(FetchContent)
  FetchContent_Declare(enfilade GIT_REPOSITORY ${URL} GIT_TAG main)
  FetchContent_MakeAvailable(enfilade)
elseif(FOLDER)
  add_subdirectory(${FOLDER} ours)
else()
  find_package(enfilade ${WANT} REQUIRED)
  find_package(enfilade ${WANT} REQUIRED) # as a second part of a large project would
  message(STATUS "interface ${enfilade_VERSION}, release ${enfilade_RELEASE}")
endif()

add_executable(shared ${EXAMPLE})
target_link_libraries(shared PRIVATE enfilade::enfilade)
add_executable(static ${EXAMPLE})
target_link_libraries(static PRIVATE enfilade::static OpenSSL::Crypto)
