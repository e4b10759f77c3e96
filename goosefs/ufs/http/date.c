#include "http/date.h"

#include <curl/curl.h>

#define YEAR_10000 INT64_C(253402300800) /* libcurl takes years whose milliseconds overflow */

int64_t gfsi_http_date_ms(const char *text)
{
    const int64_t seconds = curl_getdate(text, NULL);

    return seconds > 0 && seconds < YEAR_10000 ? seconds * 1000 : 0;
}
