// A format's sample is what today's code writes for a fixed input. digests.txt has the digest of
// the sample for each version of each format.
#ifndef GFS_TEST_FORMATS_KNOWN_H
#define GFS_TEST_FORMATS_KNOWN_H

#include <string>

namespace formats
{

// Fails unless digests.txt has this sample for this version, and the manual names the version.
void ExpectKnown(const std::string &format, const std::string &version, const std::string &sample);

std::string ReadFile(const std::string &path);

// The digits behind `prefix`, which has to be in the text.
std::string NumberAfter(const std::string &text, const std::string &prefix);

} // namespace formats

#endif
