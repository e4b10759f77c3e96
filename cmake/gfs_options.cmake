# Compiler flags and build variants. Warnings are the same in every variant; only GFS_WERROR makes
# them errors, so that a newer compiler at a user's site does not stop a build.
option(GFS_WERROR "Treat warnings as errors" OFF)
option(GFS_COVERAGE "Instrument for gcov" OFF)
option(GFS_FUZZ "Build libFuzzer targets (clang)" OFF)
set(GFS_SANITIZE "" CACHE STRING "Sanitizer: empty, address (with undefined) or thread")

# Cross-builds use Debian's compiler: neither Debian 12 and 13 nor conda-forge has a GCC 16 for arm64 on x86-64.
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
    message(FATAL_ERROR "GCC 16 is required, not ${CMAKE_C_COMPILER_VERSION}; script/toolchain installs it")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

# Assertions state bugs and stay on in every variant.
foreach(lang C CXX)
    string(REPLACE "-DNDEBUG" "" CMAKE_${lang}_FLAGS_RELWITHDEBINFO "${CMAKE_${lang}_FLAGS_RELWITHDEBINFO}")
    string(REPLACE "-DNDEBUG" "" CMAKE_${lang}_FLAGS_RELEASE "${CMAKE_${lang}_FLAGS_RELEASE}")
endforeach()

add_library(gfs_flags INTERFACE)
target_compile_definitions(gfs_flags INTERFACE _GNU_SOURCE _FILE_OFFSET_BITS=64)
target_compile_options(gfs_flags INTERFACE
    -Wall -Wextra -Wshadow -Wvla -Walloca -Wformat=2 -fno-common -fstack-protector-strong
    $<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith
        -Wold-style-definition -Wimplicit-fallthrough -Wundef>
    # clang does not know the first, and minds protobuf-c's literals in the second.
    $<$<COMPILE_LANG_AND_ID:C,GNU>:-Wformat-truncation=1 -Wcast-qual>
    $<$<BOOL:${GFS_WERROR}>:-Werror>)
# Only Debian's GCC has the last two by default. A direct dependency on gRPC's own libraries would tie the package to one Debian release.
target_link_options(gfs_flags INTERFACE -Wl,-z,relro,-z,now -Wl,--as-needed -Wl,--build-id)

if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" AND NOT GFS_SANITIZE)
    target_compile_options(gfs_flags INTERFACE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
endif()

if(GFS_SANITIZE STREQUAL "address")
    set(_san -fsanitize=address,undefined -fno-sanitize-recover=undefined -fno-omit-frame-pointer)
elseif(GFS_SANITIZE STREQUAL "thread")
    set(_san -fsanitize=thread -fno-omit-frame-pointer)
elseif(GFS_SANITIZE)
    message(FATAL_ERROR "GFS_SANITIZE must be empty, address or thread, not '${GFS_SANITIZE}'")
endif()
if(GFS_SANITIZE)
    target_compile_options(gfs_flags INTERFACE ${_san})
    target_link_options(gfs_flags INTERFACE ${_san})
    # Only tests are C++. Line tables are enough for a sanitizer's report; with the precompiled header
    # of gfs_test() these flags cut the time to compile a test file to a third.
    target_compile_options(gfs_flags INTERFACE
        "$<$<COMPILE_LANGUAGE:CXX>:-g1;-fno-sanitize=undefined>"
        $<$<COMPILE_LANG_AND_ID:CXX,GNU>:--param=asan-instrumentation-with-call-threshold=0>)
endif()

# What is shipped is linked by the distribution's linker.
find_program(GFS_MOLD mold)
if(GFS_MOLD AND CMAKE_BUILD_TYPE STREQUAL "Debug")
    # mold 1.10 begins RELRO at .tbss, which can lie in an unmapped page. Such a program does not load.
    # It also loops for ever on some inputs, such as csictl under ASan. So it links only the C++ tests, which are large.
    target_link_options(gfs_flags INTERFACE $<$<LINK_LANGUAGE:CXX>:-fuse-ld=mold> -Wl,-z,norelro)
endif()

# Without it libFuzzer sees the branches of the target's own file only, not of what it calls.
if(GFS_FUZZ)
    target_compile_options(gfs_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()

if(GFS_COVERAGE)
    target_compile_options(gfs_flags INTERFACE --coverage)
    target_link_options(gfs_flags INTERFACE --coverage)
endif()

# Paths below the source directory are cached relative to it, so a fresh clone finds what another one
# has compiled; a debugger started in the source directory finds the sources.
find_program(GFS_CCACHE ccache)
if(GFS_CCACHE)
    # The sloppiness is what ccache's manual asks for with precompiled headers.
    set(_ccache env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=true CCACHE_PCH_EXTSUM=true
        CCACHE_SLOPPINESS=pch_defines,time_macros ${GFS_CCACHE})
    set(CMAKE_C_COMPILER_LAUNCHER ${_ccache})
    set(CMAKE_CXX_COMPILER_LAUNCHER ${_ccache})
    add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}=.)
endif()
