/* Gives a googletest case that ctest starts a loopback interface of its own. Cases run side by side, and a port that one has closed
 * may go to the server of another, which then gets the calls of the first one's clients. */
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* Before any thread starts: only later ones inherit the namespace. */
__attribute__((constructor)) static void enter_own_network(void)
{
    if (getenv("GFS_CASE_NETWORK") == NULL) {
        return;
    }

    unsetenv("GFS_CASE_NETWORK"); /* the case's children stay with it */
    if (unshare(CLONE_NEWNET) != 0) {
        return; /* it needs root */
    }

    struct ifreq loopback = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &loopback) != 0) {
        perror("cannot bring up the loopback interface");
        abort();
    }

    close(fd);
}
