/* fuse stat: what the client of a mount did, from the file of statistics in the mount itself. */
#include "cli_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#define STAT_FILE ".goosefs.stat"
#define TEXT_MAX  (1u << 20) /* one read request of the client */
#define OP        "goosefs_fuse_op_"

/* The value of a sample, as text. `labels` as they stand there, "" for none. */
static const char *sample(const char *text, const char *name, const char *labels)
{
    char line[160];
    snprintf(line, sizeof(line), "\n%s%s ", name, labels);
    const char *at = strstr(text, line);
    return at != NULL ? at + strlen(line) : "0";
}

static uint64_t number(const char *text, const char *name)
{
    return strtoull(sample(text, name, ""), NULL, 10);
}

/* The upper bound of the bucket that holds the quantile. */
static void print_quantile(FILE *out, const char *text, const char *op, double count, double q)
{
    char bucket[160];
    snprintf(bucket, sizeof(bucket), "\n" OP "seconds_bucket{op=\"%s\",le=\"", op);
    for (const char *at = strstr(text, bucket); at != NULL; at = strstr(at + 1, bucket)) {
        char *end;
        const double le = strtod(at + strlen(bucket), &end);
        if (strtod(end + strlen("\"} "), NULL) >= q * count && isfinite(le)) {
            fprintf(out, " %9.3f", le * 1e3);
            return;
        }
    }
    fprintf(out, " %9s", "more"); /* than all bounds */
}

static void print_op(FILE *out, const char *text, const char *op, uint64_t count)
{
    char labels[64];
    snprintf(labels, sizeof(labels), "{op=\"%s\"}", op);
    const double sum = strtod(sample(text, OP "seconds_sum", labels), NULL);
    fprintf(out, "%-12s %12" PRIu64 " %9" PRIu64 " %9.3f", op, count,
            (uint64_t)strtoull(sample(text, OP "errors_total", labels), NULL, 10),
            sum * 1e3 / (double)count);
    print_quantile(out, text, op, (double)count, 0.5);
    print_quantile(out, text, op, (double)count, 0.99);
    fputc('\n', out);
}

/* Nothing, as long as the kernel sends OPEN. */
static void print_skipped(FILE *out, const char *text, const char *labels, const char *why)
{
    const time_t since =
        (time_t)strtoll(sample(text, "goosefs_fuse_open_skipped_since_seconds", labels), NULL, 10);
    char date[32];
    struct tm tm;
    if (since != 0 && gmtime_r(&since, &tm) != NULL &&
        strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%SZ", &tm) > 0) {
        fprintf(out, "Opens skipped      since %s (%s)\n", date, why);
    }
}

static void print(FILE *out, const char *text)
{
    static const char counts[] = "\n" OP "seconds_count{op=\"";
    char a[32], b[32];
    fprintf(out, "Client restarts    %" PRIu64 "\nRequests resent    %" PRIu64 "\n",
            number(text, "goosefs_fuse_mount_restarts_total"),
            number(text, "goosefs_fuse_mount_resent_total"));
    fprintf(out, "Passthrough opens  %" PRIu64 " (files of %s in all)\n",
            number(text, "goosefs_fuse_passthrough_opens_total"),
            gfs_format_size(number(text, "goosefs_fuse_passthrough_bytes_total"), a, sizeof(a)));
    print_skipped(out, text, "{reason=\"small_files\"}", "all files were small");
    print_skipped(out, text, "{reason=\"always\"}", "goosefs.fuse.open.skip=always");
    fprintf(out, "Read through it    %s (%s of it spliced)\nInterrupted        %" PRIu64 "\n",
            gfs_format_size(number(text, "goosefs_fuse_read_bytes_total"), a, sizeof(a)),
            gfs_format_size(number(text, "goosefs_fuse_spliced_bytes_total"), b, sizeof(b)),
            number(text, "goosefs_fuse_interrupts_total"));
    fprintf(out, "\n%-12s %12s %9s %9s %9s %9s  (ms; half, 99%% at most)\n", "Operation", "Count",
            "Errors", "Mean", "p50", "p99");
    for (const char *at = strstr(text, counts); at != NULL; at = strstr(at + 1, counts)) {
        char op[32];
        uint64_t count;
        if (sscanf(at + strlen(counts), "%31[^\"]\"} %" SCNu64, op, &count) == 2 && count > 0) {
            print_op(out, text, op, count);
        }
    }
}

static int read_text(struct gfs_command *cmd, const char *mountpoint, char *text)
{
    char path[GFSI_CLI_PATH_MAX];
    int rc = gfs_path_join(path, sizeof(path), mountpoint, STAT_FILE);
    if (rc < 0) {
        return gfs_err_set(&cmd->error, rc, "%s", mountpoint);
    }
    int fd gfs_auto_fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return gfs_err_set_errno(&cmd->error, errno,
                                 "%s (is the root of a GooseFS mount there, of this version?)",
                                 path);
    }
    const ssize_t n = pread(fd, text + 1, TEXT_MAX - 2, 0);
    if (n < 0) {
        return gfs_err_set_errno(&cmd->error, errno, "%s", path);
    }
    text[0] = '\n'; /* lines are found by the newline before them */
    text[1 + n] = '\0';
    return 0;
}

int gfsi_cli_run_fuse_stat(struct gfs_command *cmd)
{
    char *text gfs_auto_free = malloc(TEXT_MAX);
    if (text == NULL) {
        return gfs_err_set(&cmd->error, GFS_ENOMEM, "out of memory");
    }
    const int rc = read_text(cmd, cmd->operands[0], text);
    if (rc == 0) {
        print(cmd->out, text);
    }
    return rc;
}
