/* A mount that hangs: while the file $HANG_FLAG exists, these calls do not return for paths that contain $HANG_UNDER. */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void hang(const char *path) {
    const char *flag = getenv("HANG_FLAG"), *under = getenv("HANG_UNDER");
    while (flag && under && strstr(path, under) && access(flag, F_OK) == 0) usleep(100000);
}

int fsync(int fd) {
    char link[64], path[4096] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0) hang(path);
    return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(fd);
}

int mkdir(const char *path, mode_t mode) {
    hang(path);
    return ((int (*)(const char *, mode_t))dlsym(RTLD_NEXT, "mkdir"))(path, mode);
}

DIR *opendir(const char *path) {
    hang(path);
    return ((DIR *(*)(const char *))dlsym(RTLD_NEXT, "opendir"))(path);
}
