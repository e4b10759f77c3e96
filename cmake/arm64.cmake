# Cross-compiling for arm64 with Debian's g++-aarch64-linux-gnu. `script/test arm64` uses it.
#
#   cmake -B build/arm64 --toolchain cmake/arm64.cmake -DCMAKE_SYSROOT=DIR "-DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64;-L;DIR"
#
# DIR is an arm64 Debian of the compiler's release, with the libraries of deploy/image/packages-build and relative symbolic links.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)


set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_PACKAGE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR} ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)
