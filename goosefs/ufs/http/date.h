/* Dates as HTTP's headers have them (RFC 9110, 5.6.7). */
#ifndef GFSI_HTTP_DATE_H
#define GFSI_HTTP_DATE_H

#include <stdint.h>

/* In ms since 1970. 0: it is no date, or none between 1970 and 9999. */
int64_t gfsi_http_date_ms(const char *text);

#endif
