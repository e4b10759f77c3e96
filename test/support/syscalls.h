// Imitates a kernel that lacks a feature: seccomp makes the system call fail.
#ifndef GFS_TEST_SUPPORT_SYSCALLS_H
#define GFS_TEST_SUPPORT_SYSCALLS_H

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

// From now on `number` fails with `error`, or only when it has `argument` at `place`. Holds for the
// calling thread and whatever it starts, and cannot be undone: call it in a thread made for that.
inline bool FailSyscall(uint32_t number, uint32_t error,
                        std::optional<uint32_t> argument = std::nullopt, uint32_t place = 0)
{
    const uint8_t to_allow = argument ? 3 : 1;
    std::vector<sock_filter> code = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, to_allow),
    };
    if (argument) { // its low half, on a little-endian machine
        code.push_back(BPF_STMT(
            BPF_LD | BPF_W | BPF_ABS,
            static_cast<uint32_t>(offsetof(seccomp_data, args) + place * sizeof(uint64_t))));
        code.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, *argument, 0, 1));
    }
    code.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error));
    code.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));

    const sock_fprog program = {static_cast<unsigned short>(code.size()), code.data()};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

#endif
