// Raw bytes for every port and socket: what is no protocol at all, and frames of each protocol that
// are half right. With and without TLS, without a certificate and with each role's.
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <cstring>
#include <memory>

#include <gfs/base/clock.h>
#include <gfs/base/protocol_level.h>
#include <gfs/client/data_proto.h>
#include <gfs/mounter/keeper_proto.h>

#include "hostile.h"

namespace
{

constexpr size_t kHeld = 100; // connections that are left open, to all targets together

template <typename T> std::string Raw(const T &value)
{
    return std::string(reinterpret_cast<const char *>(&value), sizeof(value));
}

// ---- frames ------------------------------------------------------------------------------------

std::string Http1(Random &r)
{
    static const std::vector<std::string> methods = {"GET", "HEAD", "POST",
                                                     "PUT", "\x01", "GETGET"};
    static const std::vector<std::string> paths = {"/",           "/metrics", "/healthz",
                                                   "/readyz",     "/json",    "/../../etc/passwd",
                                                   "/%2e%2e/%00", "*",        "//"};
    std::string out = r.Of(methods) + " " + r.Of(paths) +
                      (r.OneIn(3) ? "?" + std::string(r.Size(), 'q') : "") + " HTTP/1.1\r\n";
    for (size_t i = r.Below(r.OneIn(10) ? 500 : 5); i > 0; i--) {
        out += "X-" + std::to_string(i) + ": " + std::string(r.Below(100), 'v') + "\r\n";
    }
    return out + (r.OneIn(4) ? "" : "\r\n"); // some never end
}

std::string Http2Frame(int type, int flags, uint32_t stream, const std::string &payload)
{
    const size_t length = payload.size();
    return std::string{static_cast<char>(length >> 16), static_cast<char>(length >> 8),
                       static_cast<char>(length), static_cast<char>(type),
                       static_cast<char>(flags)} +
           Raw(htonl(stream)) + payload;
}

// Of a gRPC call, without compression (RFC 7541).
std::string HeadersOf(const std::string &path)
{
    std::string out = "\x83\x87"; // POST, https
    for (const auto &[name, value] :
         std::vector<std::pair<std::string, std::string>>{{":path", path},
                                                          {":authority", "master"},
                                                          {"content-type", "application/grpc"},
                                                          {"te", "trailers"}}) {
        out += '\0';
        out += static_cast<char>(name.size()) + name + static_cast<char>(value.size()) + value;
    }
    return out;
}

std::string Http2(Random &r)
{
    std::string out = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    for (size_t i = r.Below(40); i > 0; i--) {
        std::string payload = r.Bytes(r.Below(200));
        size_t length = r.OneIn(6) ? r.Below(1 << 24) : payload.size();
        out += static_cast<char>(length >> 16);
        out += static_cast<char>(length >> 8);
        out += static_cast<char>(length);
        out += static_cast<char>(r.Below(12)); // type
        out += r.Bytes(1);                     // flags
        out += std::string(3, '\0') + static_cast<char>(r.Below(8));
        out += payload;
    }
    return out;
}

std::string DataFrame(Attack &attack, Random &r)
{
    std::string ticket = r.OneIn(3) ? r.Bytes(r.Size()) : attack.SomeTicket(r);
    if (!ticket.empty() && ticket.size() < GFS_DATA_TICKET_MAX) {
        ticket[r.Below(ticket.size())] ^= static_cast<char>(1 << r.Below(8)); // valid no more
    }
    gfs_data_target target{};
    target.offset = r.Number();
    target.length = static_cast<uint32_t>(r.Number());
    target.ticket_len = static_cast<uint16_t>(r.OneIn(8) ? r.Any() : ticket.size());
    std::string body = r.OneIn(6) ? r.Bytes(r.Size()) : Raw(target) + ticket;
    gfs_data_header header{};
    header.magic = r.OneIn(20) ? 0 : GFS_DATA_MAGIC;
    header.type = static_cast<uint16_t>(r.OneIn(8) ? r.Any() : GFS_DATA_READ + r.Below(3));
    header.id = static_cast<uint32_t>(r.Any());
    header.body_len = static_cast<uint32_t>(r.OneIn(8) ? r.Number() : body.size());
    return Raw(header) + body;
}

std::string KeeperPacket(Random &r)
{
    static const std::vector<uint16_t> types = {1, 1, 2, 3, 4, 5, 6, 32, 33, 34, 35, 36, 37, 38};
    std::string body;
    for (size_t i = r.Below(12); i > 0; i--) {
        std::string value = r.Bytes(r.OneIn(2) ? 4 : r.Below(40));
        uint16_t tag = static_cast<uint16_t>(r.Below(40));
        uint16_t length = static_cast<uint16_t>(r.OneIn(8) ? r.Any() : value.size());
        body += Raw(tag) + Raw(length) + value;
    }
    uint32_t magic = r.OneIn(20) ? 0 : GFS_KEEPER_MAGIC, seq = static_cast<uint32_t>(r.Any());
    uint16_t version = r.OneIn(20) ? 9 : GFS_KEEPER_VERSION;
    uint32_t length = static_cast<uint32_t>(r.OneIn(8) ? r.Number() : body.size());
    return Raw(magic) + Raw(version) + Raw(r.Of(types)) + Raw(seq) + Raw(length) + body;
}

std::string TlsRecord(Random &r)
{
    std::string body = r.Bytes(r.Size());
    uint16_t length = htons(static_cast<uint16_t>(r.OneIn(4) ? r.Any() : body.size()));
    return std::string("\x16\x03\x01", 3) + Raw(length) + "\x01" + body;
}

std::string Anything(Attack &attack, Random &r)
{
    switch (r.Below(6)) {
    case 0: return Http1(r);
    case 1: return Http2(r);
    case 2: return DataFrame(attack, r);
    case 3: return KeeperPacket(r);
    case 4: return TlsRecord(r);
    default: return r.Bytes(r.Size());
    }
}

// ---- connections -------------------------------------------------------------------------------

void SetPatience(int fd, long ms)
{
    timeval patience{ms / 1000, ms % 1000 * 1000};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
}

int ConnectPort(const std::string &address, const std::string &from = "0.0.0.0")
{
    size_t colon = address.rfind(':');
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<uint16_t>(atoi(address.c_str() + colon + 1)));
    inet_pton(AF_INET, address.substr(0, colon).c_str(), &to.sin_addr);
    sockaddr_in own{};
    own.sin_family = AF_INET;
    inet_pton(AF_INET, from.c_str(), &own.sin_addr);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    SetPatience(fd, 50);
    if (bind(fd, reinterpret_cast<sockaddr *>(&own), sizeof(own)) != 0 ||
        connect(fd, reinterpret_cast<sockaddr *>(&to), sizeof(to)) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

int ConnectSocket(const Socket &socket_)
{
    sockaddr_un to{};
    to.sun_family = AF_UNIX;
    snprintf(to.sun_path, sizeof(to.sun_path), "%s", socket_.path.c_str());
    int fd = socket(AF_UNIX, socket_.type | SOCK_CLOEXEC, 0);
    SetPatience(fd, 50);
    if (connect(fd, reinterpret_cast<sockaddr *>(&to), sizeof(to)) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

// Bytes of a file without a ticket: the answer to a READ or OPEN that was not refused.
void CheckAnswer(Attack &attack, const std::string &who, const std::string &bytes)
{
    gfs_data_header header;
    if (bytes.size() < sizeof(header)) {
        return;
    }
    memcpy(&header, bytes.data(), sizeof(header));
    if (header.magic == GFS_DATA_MAGIC && header.status == 0 &&
        (header.type == GFS_DATA_READ || header.type == GFS_DATA_OPEN)) {
        attack.report.Wrong(who + " served data without a valid ticket");
    }
}

using TlsContext = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;

// Shows the certificate of a role, "" none.
TlsContext MakeTls(const std::string &dir, const std::string &role)
{
    TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
    SSL_CTX_set_alpn_protos(context.get(), reinterpret_cast<const uint8_t *>("\x02h2"), 3);
    if (!role.empty()) {
        SSL_CTX_use_certificate_chain_file(context.get(), (dir + "/" + role + ".crt").c_str());
        SSL_CTX_use_PrivateKey_file(context.get(), (dir + "/" + role + ".key").c_str(),
                                    SSL_FILETYPE_PEM);
    }
    return context;
}

// Returns the start of the answer.
std::string SendInTls(SSL_CTX *context, int fd, const std::string &bytes)
{
    char answer[4096];
    size_t len = 0;
    SSL *ssl = SSL_new(context);
    SSL_set_fd(ssl, fd);
    if (SSL_connect(ssl) == 1 && SSL_write(ssl, bytes.data(), static_cast<int>(bytes.size())) > 0) {
        SSL_read_ex(ssl, answer, sizeof(answer), &len);
    }
    SSL_free(ssl);
    return {answer, len};
}

// Held connections are the oldest closed first.
void Hold(std::vector<int> &held, int fd)
{
    held.push_back(fd);
    if (held.size() > kHeld) {
        close(held.front());
        held.erase(held.begin());
    }
}

} // namespace

void AttackPorts(Attack &attack, uint64_t seed)
{
    static const std::vector<std::string> roles = {"", "client", "worker", "master", "admin"};
    Random r(seed);
    std::vector<TlsContext> tls;
    std::vector<int> held;
    for (const std::string &role : roles) {
        tls.push_back(MakeTls(attack.tls, role));
    }
    while (gfs_clock_mono() < attack.deadline) {
        const Port &port = r.Of(attack.targets.ports);
        int fd = ConnectPort(port.address);
        if (fd < 0) {
            attack.report.Count("connections refused");
            continue;
        }
        attack.report.Count("connections to " + port.process);
        if (r.OneIn(3)) {
            size_t role = r.Below(roles.size());
            const std::string bytes = r.OneIn(4)   ? Anything(attack, r)
                                      : r.OneIn(3) ? DataFrame(attack, r)
                                                   : Http2(r);
            CheckAnswer(attack, port.process, SendInTls(tls[role].get(), fd, bytes));
        } else {
            std::string bytes = Anything(attack, r), answer(4096, '\0');
            send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
            ssize_t n = r.OneIn(2) ? recv(fd, answer.data(), answer.size(), 0) : 0;
            CheckAnswer(attack, port.process, answer.substr(0, n > 0 ? static_cast<size_t>(n) : 0));
        }
        if (r.OneIn(10)) {
            Hold(held, fd);
            continue;
        }
        linger reset{1, 0};
        if (r.OneIn(2)) {
            setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
        }
        close(fd);
    }
    for (int fd : held) {
        close(fd);
    }
}

// With a reader's certificate: as many calls are begun at a master as it runs at a time, and no request
// follows. Others must be answered all the same.
void AttackPlaces(Attack &attack)
{
    constexpr uint32_t kCalls = 2000; // as many as test/e2e/cases/hostile.sh allows
    const std::string headers =
        HeadersOf("/goosefs.v1.FileSystemMaster/GetStatus@" + std::to_string(GFS_PROTOCOL_LEVEL));
    const std::vector<std::string> ports = MethodPorts(attack);
    TlsContext tls = MakeTls(attack.tls, "client");
    while (gfs_clock_mono() < attack.deadline) {
        for (const std::string &port : ports) {
            int fd = ConnectPort(port);
            SSL *ssl = SSL_new(tls.get());
            SetPatience(fd, 2000);
            SSL_set_fd(ssl, fd);
            std::string bytes = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Http2Frame(4, 0, 0, "");
            bool open = SSL_connect(ssl) == 1;
            for (uint32_t i = 0; i < kCalls && open; i++) {
                bytes += Http2Frame(1, 4, 2 * i + 1, headers);
                if (bytes.size() > 8192 || i + 1 == kCalls) {
                    open = SSL_write(ssl, bytes.data(), static_cast<int>(bytes.size())) > 0;
                    bytes.clear();
                }
            }
            attack.report.Count("connections with idle calls");
            if (!AnswersClients(attack, port)) {
                attack.report.Wrong(port +
                                    " answers nobody while a client keeps its calls waiting");
            }
            SSL_free(ssl);
            close(fd);
        }
    }
}

// As GooseFS's own clients come, without a credential: calls that are taken back at once, and streams that say nothing.
// From another address, since a host that does this is kept out for a while.
void AttackGuests(Attack &attack)
{
    const std::string sdk = "/com.qcloud.cos.goosefs.grpc.";
    const std::string status = HeadersOf(sdk + "file.FileSystemMasterClientService/GetStatus");
    const std::string session = HeadersOf(sdk + "sasl.SaslAuthenticationService/authenticate");
    const std::vector<std::string> ports = MethodPorts(attack);
    for (unsigned n = 0; gfs_clock_mono() < attack.deadline; n++) {
        const std::string &port = ports[n % ports.size()];
        const bool silent = n % 2 != 0;
        int fd = ConnectPort(port, "127.0.0." + std::to_string(2 + n % 250));
        std::string bytes = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Http2Frame(4, 0, 0, "");
        bool open = fd >= 0;
        for (uint32_t i = 0; i < (silent ? 200 : 200000) && open; i++) {
            bytes += Http2Frame(1, 4, 2 * i + 1, silent ? session : status);
            bytes += silent ? "" : Http2Frame(3, 0, 2 * i + 1, std::string("\0\0\0\x08", 4));
            if (bytes.size() > 8192 || i == 199) {
                open = send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL) > 0;
                bytes.clear();
            }
        }
        if (!silent && open) {
            attack.report.Wrong(port + " takes a flood of calls");
        }
        attack.report.Count("connections of guests");
        if (!AnswersClients(attack, port)) {
            attack.report.Wrong(port + " answers nobody because of a guest");
        }
        close(fd);
    }
}

void AttackSockets(Attack &attack, uint64_t seed, unsigned uid)
{
    Random r(seed);
    // The system calls themselves change this thread only.
    if (syscall(SYS_setresgid, uid, uid, uid) != 0 || syscall(SYS_setresuid, uid, uid, uid) != 0) {
        attack.report.Wrong("cannot change the user");
        return;
    }
    std::vector<int> held;
    while (gfs_clock_mono() < attack.deadline && !attack.targets.sockets.empty()) {
        const Socket &target = r.Of(attack.targets.sockets);
        int fd = ConnectSocket(target);
        if (fd < 0) {
            attack.report.Count("unix connections refused");
            gfs_clock_sleep_until(gfs_clock_mono() + GFS_NS_PER_MS);
            continue;
        }
        attack.report.Count("unix connections to " + target.process);
        for (size_t i = r.Below(6); i > 0; i--) {
            std::string bytes = r.OneIn(4)                   ? Anything(attack, r)
                                : target.type == SOCK_STREAM ? DataFrame(attack, r)
                                                             : KeeperPacket(r);
            std::string answer(4096, '\0');
            send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
            ssize_t n = r.OneIn(2) ? recv(fd, answer.data(), answer.size(), 0) : 0;
            CheckAnswer(attack, target.process,
                        answer.substr(0, n > 0 ? static_cast<size_t>(n) : 0));
        }
        if (r.OneIn(20)) {
            Hold(held, fd);
        } else {
            close(fd);
        }
    }
    for (int fd : held) {
        close(fd);
    }
}
