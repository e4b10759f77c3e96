/* The names of AWS's hosts. Mounts choose regions and endpoints, and customers of AWS control some
 * hosts below amazonaws.com, so a suffix alone proves nothing. */
#ifndef GFSI_AWS_ENDPOINT_H
#define GFSI_AWS_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>

/* Whether the `len` bytes have the form of "eu-west-1" or "us-gov-east-1". */
bool gfsi_aws_is_region(const char *text, size_t len);

/* Copies the region in a host's name, such as "s3.dualstack.eu-west-1.amazonaws.com", to `out`.
 * False when the name has none. */
bool gfsi_aws_region_of_host(const char *host, char *out, size_t size);

/* Whether AWS itself runs `service` ("s3", "sts") at `host`. VPC endpoints count. */
bool gfsi_aws_is_service_host(const char *host, const char *service);

#endif
