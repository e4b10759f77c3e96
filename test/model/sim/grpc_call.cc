// Completion queues, and the operations of a call.
#include "grpc_call.h"

#include <grpc/byte_buffer.h>
#include <grpc/support/alloc.h>
#include <grpc/support/string_util.h>

#include "clock_calls.h"

using namespace sim;

namespace
{

std::string_view view_of(const grpc_slice &slice)
{
    return {reinterpret_cast<const char *>(GRPC_SLICE_START_PTR(slice)), GRPC_SLICE_LENGTH(slice)};
}

Metadata metadata_of(const grpc_metadata *entries, size_t count)
{
    Metadata metadata;
    for (const grpc_metadata &entry : std::span(entries, count)) {
        metadata.emplace_back(view_of(entry.key), view_of(entry.value));
    }
    return metadata;
}

std::string bytes_of(const grpc_byte_buffer &buffer)
{
    const grpc_slice_buffer &slices = buffer.data.raw.slice_buffer;
    std::string bytes;
    bytes.reserve(slices.length);
    for (const grpc_slice &slice : std::span(slices.slices, slices.count)) {
        bytes += view_of(slice);
    }
    return bytes;
}

grpc_byte_buffer *buffer_of(const std::string &bytes)
{
    grpc_slice slice = grpc_slice_from_copied_buffer(bytes.data(), bytes.size());
    grpc_byte_buffer *buffer = grpc_raw_byte_buffer_create(&slice, 1);
    grpc_slice_unref(slice);
    return buffer;
}

} // namespace

Nanos sim::deadline_of(gpr_timespec time)
{
    const clockid_t clock =
        time.clock_type == GPR_CLOCK_REALTIME ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    return deadline_of(clock,
                       {.tv_sec = std::max<int64_t>(time.tv_sec, 0), .tv_nsec = time.tv_nsec});
}

// The slices point into the call's own strings, which live as long as gRPC promises.
void sim::fill(grpc_metadata_array &array, const Metadata &metadata)
{
    array.metadata = static_cast<grpc_metadata *>(
        gpr_realloc(array.metadata, metadata.size() * sizeof(grpc_metadata)));
    array.count = 0;
    array.capacity = metadata.size();
    for (const auto &[key, value] : metadata) {
        array.metadata[array.count++] = {grpc_slice_from_static_buffer(key.data(), key.size()),
                                         grpc_slice_from_static_buffer(value.data(), value.size()),
                                         {}};
    }
}

void Transport::drop_calls(int side, const std::string &why)
{
    for (const auto &[number, call] : std::exchange(calls[side], {})) {
        call->end({GRPC_STATUS_UNAVAILABLE, why, {}});
    }
}

void grpc_completion_queue::finish(void *tag, bool succeeded)
{
    events.push_back({GRPC_OP_COMPLETE, succeeded ? 1 : 0, tag});
    if (--unfinished == 0 && is_shut_down) {
        waiters.wake_all();
    }
    waiters.wake_one();
}

void grpc_call::to_peer(size_t bytes, std::function<void(grpc_call &)> action)
{
    if (!transport) {
        unsent_.emplace_back([this, bytes, action] { to_peer(bytes, action); });
        return;
    }
    transport->connection->send(
        side, bytes,
        [shared = transport, to = 1 - side, call = number, action = std::move(action)] {
            const auto found = shared->calls[to].find(call);
            if (found != shared->calls[to].end()) {
                const auto peer = found->second;
                action(*peer);
                peer->progress();
            }
        });
}

void grpc_call::open_on(std::shared_ptr<Transport> connected)
{
    if (final_status) {
        return;
    }
    transport = std::move(connected);
    number = ++transport->last_call;
    transport->calls[side][number] = shared_from_this();

    const auto peer = std::make_shared<grpc_call>();
    peer->side = Connection::SERVER;
    peer->method = method;
    peer->transport = transport;
    peer->number = number;
    peer->peer_metadata = own_metadata_;
    // The wire has the time that is left, so a request that is held up gets a later deadline.
    const Nanos left = deadline == NEVER ? NEVER : deadline - now();
    transport->connection->send(side, 0, [peer, left] {
        peer->transport->calls[peer->side][peer->number] = peer;
        peer->expire_at(left == NEVER ? NEVER : now() + left);
        peer->transport->accept(peer);
    });

    for (const auto &send : std::exchange(unsent_, {})) {
        send();
    }
    progress();
}

void grpc_call::expire_at(Nanos when)
{
    deadline = when;
    if (when != NEVER) {
        at(when, [weak = weak_from_this()] {
            if (const auto call = weak.lock()) {
                call->cancel({GRPC_STATUS_DEADLINE_EXCEEDED, "Deadline Exceeded", {}});
            }
        });
    }
}

void grpc_call::end(Status status)
{
    if (final_status) {
        return;
    }
    const auto self = shared_from_this();

    if (status.code != GRPC_STATUS_OK) {
        messages_.clear();
    }
    final_status = std::move(status);
    unsent_.clear();
    if (transport) {
        transport->calls[side].erase(number);
    }
    progress();
}

void grpc_call::cancel(Status status)
{
    if (final_status) {
        messages_.clear();
        progress();
        return;
    }
    const Status told = side == Connection::SERVER ? status : Status{GRPC_STATUS_CANCELLED, "", {}};
    to_peer(0, [told](grpc_call &peer) { peer.end(told); });
    end(std::move(status));
}

void grpc_call::begin_sending(const grpc_op &op)
{
    if (op.op == GRPC_OP_SEND_INITIAL_METADATA) {
        const auto &initial = op.data.send_initial_metadata;
        own_metadata_ = metadata_of(initial.metadata, initial.count);
        waits_for_ready = (op.flags & GRPC_INITIAL_METADATA_WAIT_FOR_READY) != 0;
        if (side == Connection::CLIENT) {
            std::exchange(connect, nullptr)();
        } else {
            to_peer(0,
                    [metadata = own_metadata_](grpc_call &peer) { peer.peer_metadata = metadata; });
        }
    } else if (op.op == GRPC_OP_SEND_MESSAGE) {
        std::string bytes = bytes_of(*op.data.send_message.send_message);
        const size_t size = bytes.size();
        to_peer(size, [bytes = std::move(bytes)](grpc_call &peer) mutable {
            peer.messages_.push_back(std::move(bytes));
        });
    } else if (op.op == GRPC_OP_SEND_CLOSE_FROM_CLIENT) {
        to_peer(0, [](grpc_call &peer) { peer.peer_has_finished_ = true; });
    } else if (op.op == GRPC_OP_SEND_STATUS_FROM_SERVER) {
        const auto &sent = op.data.send_status_from_server;
        const Status status = {
            sent.status, sent.status_details ? std::string(view_of(*sent.status_details)) : "",
            metadata_of(sent.trailing_metadata, sent.trailing_metadata_count)};
        to_peer(0, [status](grpc_call &peer) { peer.end(status); });
        has_sent_status_ = true;
        end({});
    }
}

void grpc_call::start_batch(std::span<const grpc_op> operations, void *tag)
{
    const auto batch = std::make_shared<Batch>(tag, operations.size());

    queue->begin();
    // The order within a batch means nothing, and the types are numbered in the order of the wire.
    for (int type = GRPC_OP_SEND_INITIAL_METADATA; type <= GRPC_OP_SEND_STATUS_FROM_SERVER;
         type++) {
        for (const grpc_op &op : operations) {
            if (op.op == type && final_status) {
                batch->succeeded = false;
            } else if (op.op == type) {
                begin_sending(op);
            }
        }
    }
    for (const grpc_op &op : operations) {
        operations_.push_back({op, batch});
    }
    if (operations.empty()) {
        queue->finish(tag, true);
    }
    progress();
}

bool grpc_call::try_to_finish(const Operation &operation)
{
    const auto &data = operation.op.data;

    switch (operation.op.op) {
    case GRPC_OP_RECV_INITIAL_METADATA:
        if (peer_metadata) {
            fill(*data.recv_initial_metadata.recv_initial_metadata, *peer_metadata);
        }
        return peer_metadata || final_status;
    case GRPC_OP_RECV_MESSAGE:
        if (messages_.empty()) {
            *data.recv_message.recv_message = nullptr;
            return final_status || peer_has_finished_;
        }
        *data.recv_message.recv_message = buffer_of(messages_.front());
        messages_.pop_front();
        return true;
    case GRPC_OP_RECV_STATUS_ON_CLIENT:
        if (!final_status || !messages_.empty()) {
            return false;
        }
        *data.recv_status_on_client.status = final_status->code;
        *data.recv_status_on_client.status_details =
            grpc_slice_from_copied_string(final_status->details.c_str());
        fill(*data.recv_status_on_client.trailing_metadata, final_status->metadata);
        operation.batch->succeeded = true;
        return true;
    case GRPC_OP_RECV_CLOSE_ON_SERVER:
        *data.recv_close_on_server.cancelled = final_status && !has_sent_status_ ? 1 : 0;
        return final_status.has_value();
    default: // a send is done when a connection has taken it
        operation.batch->succeeded = operation.batch->succeeded && (transport || !final_status);
        return transport || final_status;
    }
}

void grpc_call::progress()
{
    // The results of a dead process would go to a stack that another thread has by now.
    if (operations_.empty() || !queue->process->is_alive) {
        return;
    }
    for (size_t index = 0; index < operations_.size();) {
        if (!try_to_finish(operations_[index])) {
            index++;
            continue;
        }
        const auto batch = std::move(operations_[index].batch);
        operations_.erase(operations_.begin() + static_cast<ptrdiff_t>(index));
        index = 0; // the status may have waited for this message
        if (--batch->unfinished == 0) {
            queue->finish(batch->tag, batch->succeeded);
        }
    }
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)

void grpc_init()
{
}

void grpc_shutdown()
{
}

// The real one subtracts the time at which gRPC was initialized.
gpr_timespec gpr_now(gpr_clock_type type)
{
    timespec time;
    clock_gettime(type == GPR_CLOCK_MONOTONIC ? CLOCK_MONOTONIC : CLOCK_REALTIME, &time);
    return {time.tv_sec, static_cast<int32_t>(time.tv_nsec), type};
}

grpc_completion_queue *grpc_completion_queue_create_for_next(void *)
{
    return new grpc_completion_queue;
}

grpc_event grpc_completion_queue_next(grpc_completion_queue *queue, gpr_timespec until, void *)
{
    const Nanos deadline = deadline_of(until);
    while (queue->events.empty()) {
        if (queue->is_shut_down && queue->unfinished == 0) {
            return {GRPC_QUEUE_SHUTDOWN, 0, nullptr};
        }
        if (!queue->waiters.wait(deadline)) {
            return {GRPC_QUEUE_TIMEOUT, 0, nullptr};
        }
    }
    const grpc_event event = queue->events.front();
    queue->events.pop_front();
    return event;
}

void grpc_completion_queue_shutdown(grpc_completion_queue *queue)
{
    queue->is_shut_down = true;
    queue->waiters.wake_all();
}

void grpc_completion_queue_destroy(grpc_completion_queue *queue)
{
    delete queue;
}

grpc_call_error grpc_call_start_batch(grpc_call *call, const grpc_op *operations, size_t count,
                                      void *tag, void *)
{
    call->start_batch({operations, count}, tag);
    return GRPC_CALL_OK;
}

grpc_call_error grpc_call_cancel_with_status(grpc_call *call, grpc_status_code code,
                                             const char *details, void *)
{
    call->cancel({code, details, {}});
    return GRPC_CALL_OK;
}

grpc_call_error grpc_call_cancel(grpc_call *call, void *)
{
    return grpc_call_cancel_with_status(call, GRPC_STATUS_CANCELLED, "CANCELLED", nullptr);
}

void grpc_call_ref(grpc_call *call)
{
    call->references++;
}

void grpc_call_unref(grpc_call *call)
{
    if (--call->references == 0) {
        const auto last = std::move(call->kept);
        grpc_call_cancel(call, nullptr);
    }
}

int grpc_call_failed_before_recv_message(const grpc_call *call)
{
    return call->final_status && call->final_status->code != GRPC_STATUS_OK ? 1 : 0;
}

char *grpc_call_get_peer(grpc_call *call)
{
    const Machine &peer = *call->transport->connection->ends[1 - call->side].machine;
    return gpr_strdup(("ipv4:" + peer.address + ":1").c_str());
}

// NOLINTEND(readability-inconsistent-declaration-parameter-name)
