/* Outgoing IPv4 connections come from the loopback address $SOURCE_ADDRESS, so a proxy can tell which node dials. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/socket.h>

int connect(int fd, const struct sockaddr *to, socklen_t length) {
    const char *source = getenv("SOURCE_ADDRESS");
    struct sockaddr_in from = {.sin_family = AF_INET};
    if (source && to->sa_family == AF_INET && inet_pton(AF_INET, source, &from.sin_addr) == 1) {
        if (bind(fd, (struct sockaddr *)&from, sizeof from) != 0) return -1;
    }
    return ((int (*)(int, const struct sockaddr *, socklen_t))dlsym(RTLD_NEXT, "connect"))(fd, to, length);
}
