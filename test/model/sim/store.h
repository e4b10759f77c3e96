// The simulated S3 service. The product's S3 driver reaches it through a replacement of libcurl's transfers.
#pragma once

#include "kernel.h"

namespace sim
{

constexpr const char *STORE_ENDPOINT = "http://10.0.1.1:9000";
constexpr const char *STORE_BUCKET = "bucket"; // any credentials open it

extern model::Origin store_kind; // set before the first request

model::Bucket &store_bucket();

// A fault of the store holds from its begin to its end. Faults may overlap.
void begin_store_fault(const model::Fault &fault);
void end_store_fault(const model::Fault &fault);

} // namespace sim
