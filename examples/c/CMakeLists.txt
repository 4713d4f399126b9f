cmake_minimum_required(VERSION 3.18)
project(walker C)

# CMAKE_PREFIX_PATH names the folder with otpd.h and the library.
find_path(OTPD_INCLUDE otpd.h REQUIRED)
find_library(OTPD_LIBRARY otpd REQUIRED)
find_path(CJSON_INCLUDE cjson/cJSON.h REQUIRED)
find_library(CJSON_LIBRARY cjson REQUIRED)

add_executable(walker walker.c)
target_compile_features(walker PRIVATE c_std_11)
target_include_directories(walker PRIVATE ${OTPD_INCLUDE} ${CJSON_INCLUDE})
target_link_libraries(walker PRIVATE ${OTPD_LIBRARY} ${CJSON_LIBRARY} m)
