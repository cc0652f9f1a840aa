/* While the file $STALL_FLAG exists, syncs in the directory $STALL_UNDER wait. Each adds a byte to $STALL_HELD.
   The first compaction that finds the file $STALL_NEXT renames it to $STALL_ONE, and waits while that exists. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

static void hang(int fd) {
    const char *flag = getenv("STALL_FLAG"), *under = getenv("STALL_UNDER"), *held = getenv("STALL_HELD");
    char link[64], path[4096] = {0};
    const char *next = getenv("STALL_NEXT"), *one = getenv("STALL_ONE");
    if (!flag || !under || !held || !next || !one) return;
    int is_stalled = access(flag, F_OK) == 0;
    if (!is_stalled && access(next, F_OK) != 0) return;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) < 0) return;
    size_t length = strlen(under);
    if (strncmp(path, under, length) != 0 || (path[length] != '/' && path[length] != 0)) return;
    if (!is_stalled) {
        char thread[17] = {0};
        prctl(PR_GET_NAME, thread);
        if (strcmp(thread, "rocksdb:low") != 0 || !strstr(path, ".sst") || rename(next, one) != 0) return;
        flag = one;
    }
    int count = open(held, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (count >= 0) {
        if (write(count, ".", 1) < 0) perror(held);
        close(count);
    }
    while (access(flag, F_OK) == 0) usleep(20000);
}

int fsync(int fd) {
    hang(fd);
    return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(fd);
}

int fdatasync(int fd) {
    hang(fd);
    return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(fd);
}
