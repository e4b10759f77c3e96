/* The kernel's table of sockets has the user and the inode of each, and the process that has the inode open is found by
 * its descriptors. That takes milliseconds, once for each start that fails. */
#include "server/port_owner.h"

#include <dirent.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LISTENS 0x0A /* TCP_LISTEN in /proc/net/tcp */

struct holder {
    unsigned user;
    unsigned long inode;
    int pid; /* 0: not seen */
    char name[17];
};

/* As /proc/net/tcp and tcp6 have it. */
static unsigned to_text(const struct sockaddr *address, char out[33])
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)(const void *)address;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)(const void *)address;

    if (address->sa_family != AF_INET6) {
        snprintf(out, 33, "%08X", v4->sin_addr.s_addr);
        return ntohs(v4->sin_port);
    }
    for (size_t i = 0; i < 4; i++) {
        snprintf(out + 8 * i, 9, "%08X", v6->sin6_addr.s6_addr32[i]);
    }
    return ntohs(v6->sin6_port);
}

static bool is_any(const char *address)
{
    return address[strspn(address, "0")] == '\0';
}

static bool find_socket(const char *table, const struct sockaddr *address, struct holder *out)
{
    char wanted[33];
    unsigned port = to_text(address, wanted);
    FILE *f = fopen(table, "re");
    char line[512];
    bool found = false;

    while (f != NULL && !found && fgets(line, sizeof(line), f) != NULL) {
        char at[33];
        unsigned at_port = 0;
        unsigned state = 0;

        found = sscanf(line, "%*d: %32[0-9A-F]:%x %*s %x %*s %*s %*s %u %*s %lu", at, &at_port,
                       &state, &out->user, &out->inode) == 5 &&
                state == LISTENS && at_port == port &&
                (strcmp(at, wanted) == 0 || is_any(at) || is_any(wanted));
    }
    if (f != NULL) {
        fclose(f);
    }
    return found;
}

static bool has_open(int pid, unsigned long inode)
{
    char dir[32];
    char wanted[40];
    char link[64];
    bool found = false;

    snprintf(dir, sizeof(dir), "/proc/%d/fd", pid);
    snprintf(wanted, sizeof(wanted), "socket:[%lu]", inode);

    DIR *fds = opendir(dir);

    for (struct dirent *e; fds != NULL && !found && (e = readdir(fds)) != NULL;) {
        ssize_t n = readlinkat(dirfd(fds), e->d_name, link, sizeof(link) - 1);

        link[n > 0 ? n : 0] = '\0';
        found = strcmp(link, wanted) == 0;
    }
    if (fds != NULL) {
        closedir(fds);
    }
    return found;
}

static void find_process(struct holder *holder)
{
    DIR *proc = opendir("/proc");

    for (struct dirent *e; proc != NULL && holder->pid == 0 && (e = readdir(proc)) != NULL;) {
        int pid = (int)strtol(e->d_name, NULL, 10);

        holder->pid = pid > 0 && has_open(pid, holder->inode) ? pid : 0;
    }
    if (proc != NULL) {
        closedir(proc);
    }

    char path[32];

    snprintf(path, sizeof(path), "/proc/%d/comm", holder->pid);

    FILE *comm = holder->pid != 0 ? fopen(path, "re") : NULL;

    if (comm != NULL) {
        (void)!fgets(holder->name, sizeof(holder->name), comm);
        holder->name[strcspn(holder->name, "\n")] = '\0';
        fclose(comm);
    }
}

void gfsi_worker_find_holder(const struct sockaddr *address, char out[GFSI_HOLDER_MAX])
{
    struct holder holder = {.pid = 0};

    if (!find_socket("/proc/net/tcp", address, &holder) &&
        !find_socket("/proc/net/tcp6", address, &holder)) {
        snprintf(out, GFSI_HOLDER_MAX, "another process");
        return;
    }
    find_process(&holder);
    if (holder.pid != 0) {
        snprintf(out, GFSI_HOLDER_MAX, "process %d (%s) of user %u", holder.pid, holder.name,
                 holder.user);
    } else {
        snprintf(out, GFSI_HOLDER_MAX, "a process of user %u", holder.user);
    }
}
