#include "soak/origin.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstring>
#include <ctime>
#include <new>

namespace soak
{

namespace
{

constexpr uint64_t kLargest = 12 << 20;

struct Unit {
    uint32_t file;
    uint32_t version;
    uint64_t offset;
};
static_assert(sizeof(Unit) == kUnit, "a unit");

uint64_t Mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

uint32_t NowSeconds()
{
    return static_cast<uint32_t>(time(nullptr));
}

std::string Date(uint32_t seconds, bool header)
{
    char text[64];
    tm parts = {};
    const time_t at = seconds;

    gmtime_r(&at, &parts);
    if (header) {
        strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S GMT", &parts);
    } else {
        strftime(text, sizeof(text), "%d-%b-%Y %H:%M", &parts);
    }
    return text;
}

} // namespace

int64_t NowMs()
{
    timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

uint64_t SizeOf(uint32_t file, uint32_t version)
{
    const uint64_t x = Mix(uint64_t{file} << 32 | version / 2);

    return x % 16 == 0 ? 0 : 1 + (x >> 8) % (kLargest >> (x >> 4) % 8);
}

bool IsDeleted(uint32_t file, uint32_t version)
{
    return version > 1 && (version + file) % 9 == 0;
}

void Fill(uint32_t file, uint32_t version, uint64_t offset, char *buf, size_t size)
{
    for (size_t done = 0; done < size;) {
        const uint64_t skip = (offset + done) % kUnit;
        const Unit unit = {file, version, offset + done - skip};
        const size_t n = std::min<size_t>(kUnit - skip, size - done);

        memcpy(buf + done, reinterpret_cast<const char *>(&unit) + skip, n);
        done += n;
    }
}

uint32_t VersionAt(const char *unit)
{
    Unit u;

    memcpy(&u, unit, sizeof(u));
    return u.version;
}

Origin::Origin(uint32_t files, uint64_t seed) : files_(files), random_(seed)
{
    void *shared =
        mmap(nullptr, sizeof(State), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (shared == MAP_FAILED || files > kFilesMax) {
        abort();
    }
    state_ = new (shared) State{};
    state_->trouble = true;
    for (uint32_t i = 0; i < files; i++) {
        state_->versions[i] = Version{1, NowSeconds() - 3600};
    }
    server_ = fork();
    if (server_ == 0) {
        Serve();
    }
    while (state_->port == 0) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
}

Origin::~Origin()
{
    kill(server_, SIGKILL);
    waitpid(server_, nullptr, 0);
    munmap(state_, sizeof(State));
}

void Origin::Serve()
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    FakeServer server([this](const FakeRequest &request) { return Answer(request); });
    state_->port = server.port();
    for (;;) {
        pause();
    }
}

std::string Origin::Url() const
{
    return "http://127.0.0.1:" + std::to_string(state_->port) + "/data/";
}

std::string Origin::NameOf(uint32_t file)
{
    return "file-" + std::to_string(file);
}

void Origin::Change(uint32_t file)
{
    if (IsDeleted(file, VersionOf(file))) {
        state_->recreated_ms[file] = NowMs();
    }
    state_->versions[file] = Version{VersionOf(file) + 1, NowSeconds()};
    state_->changes++;
}

void Origin::Behave()
{
    state_->trouble = false;
}

std::string Origin::Report() const
{
    return "changes=" + std::to_string(state_->changes) +
           " origin_requests=" + std::to_string(state_->requests) +
           " cut=" + std::to_string(state_->cut) + " failed=" + std::to_string(state_->failed) +
           " ranges_ignored=" + std::to_string(state_->ranges_ignored);
}

unsigned Origin::Dice()
{
    const std::lock_guard<std::mutex> lock(mutex_);

    return state_->trouble ? static_cast<unsigned>(random_() % 60) : 59;
}

// As nginx writes it: dates to the minute.
std::string Origin::Index() const
{
    std::string rows;

    for (uint32_t i = 0; i < files(); i++) {
        const Version v = state_->versions[i];

        if (!IsDeleted(i, v.number)) {
            rows += "<a href=\"" + NameOf(i) + "\">" + NameOf(i) + "</a>   " +
                    Date(v.time_s, false) + "   " + std::to_string(SizeOf(i, v.number)) + "\r\n";
        }
    }
    return FakeServer::Html("<html><head><title>Index of /data/</title></head><body>"
                            "<h1>Index of /data/</h1><hr><pre><a href=\"../\">../</a>\r\n" +
                            rows + "</pre><hr></body></html>");
}

std::string Origin::File(uint32_t file, const FakeRequest &request, unsigned dice) const
{
    const auto [version, time_s] = state_->versions[file].load();
    const uint64_t size = SizeOf(file, version);
    unsigned long long first = 0;
    unsigned long long last = size; // a download that resumes names no end
    std::string status = "200 OK";
    std::string headers = "Last-Modified: " + Date(time_s, true) + "\r\nETag: \"" +
                          std::to_string(version) + "\"\r\n";

    if (IsDeleted(file, version)) {
        return FakeServer::Answer("404 Not Found", "", "");
    }
    if (request.method == "HEAD") {
        return "HTTP/1.1 200 OK\r\n" + headers + "Content-Length: " + std::to_string(size) +
               "\r\n\r\n";
    }
    const bool ranged =
        dice != 3 && sscanf(request.range.c_str(), "bytes=%llu-%llu", &first, &last) >= 1;
    if (ranged && first >= size) {
        return FakeServer::Answer("416 Range Not Satisfiable", "", "");
    }
    last = ranged ? std::min<unsigned long long>(last, size - 1) : size - 1;
    if (ranged) {
        status = "206 Partial Content";
        headers += "Content-Range: bytes " + std::to_string(first) + "-" + std::to_string(last) +
                   "/" + std::to_string(size) + "\r\n";
    }
    std::string body(last + 1 - first, '\0');
    Fill(file, version, first, body.data(), body.size());
    if (dice != 1) {
        return FakeServer::Answer(status, headers, body);
    }
    std::string whole = FakeServer::Answer(status, headers + "X-Cut: yes\r\n", body);
    return whole.substr(0, whole.size() - body.size() / 2);
}

std::string Origin::Answer(const FakeRequest &request)
{
    const unsigned dice = Dice();
    const size_t at = request.path.find("/data/file-");

    state_->requests++;
    if (dice < 20) {
        std::this_thread::sleep_for(std::chrono::milliseconds(dice * 20));
    }
    if (request.path == "/data/") {
        return Index();
    }
    const unsigned long file = at == 0 ? std::stoul(request.path.substr(11)) : files();
    if (file >= files()) {
        return FakeServer::Answer("404 Not Found", "", "");
    }
    state_->cut += dice == 1 ? 1 : 0;
    state_->failed += dice == 2 ? 1 : 0;
    state_->ranges_ignored += dice == 3 ? 1 : 0;
    return dice == 2 ? FakeServer::Answer("503 Service Unavailable", "", "")
                     : File(static_cast<uint32_t>(file), request, dice);
}

} // namespace soak
