using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Transport;

/// <summary>
/// The coordinator as seen from another process. <paramref name="sessionLost"/> hears when a node of this process cannot go on, because
/// another has taken its place.
/// </summary>
internal sealed class RemoteCoordinator(CallInvoker invoker, TimeProvider time, Action<Exception> sessionLost, ILogger logger)
    : ICoordinator, IChannelAssigner
{
    private readonly ConcurrentDictionary<long, CoordinatorSession> _sessions = [];
    private readonly CoordinatorService.CoordinatorServiceClient _client = new(invoker);
    private readonly RepeatedCall _repeated = new(time, TransportLimits.CoordinatorWait);
    private readonly AssignmentService.AssignmentServiceClient _assignments = new(invoker);
    private readonly AllocationBatcher _allocations = new(new(invoker), time);

    /// <summary>The ids of the nodes of this process.</summary>
    public IEnumerable<long> Nodes => _sessions.Keys;

    public ValueTask<TimestampRange> AllocateTimestampsAsync(int count, CancellationToken ct) =>
        TimestampsAsync(new AllocateTimestampsRequest { Count = count }, ct);

    public ValueTask<TimestampRange> AllocateTicksAsync(PChannel channel, Term term, int count, CancellationToken ct) =>
        TimestampsAsync(new AllocateTimestampsRequest { Count = count, Channel = channel.Name, Term = term.Value }, ct);

    public async ValueTask<long> AllocateIdsAsync(int count, CancellationToken ct) => (long)await _repeated.RunAsync(
        () => _allocations.Allocate(new Allocation { Ids = new AllocateIdsRequest { Count = count } }, ct), ct);

    public async ValueTask<long> ExecuteAsync(DdlCommand command, CancellationToken ct)
    {
        var json = ByteString.CopyFrom(JsonSerializer.SerializeToUtf8Bytes(command, CatalogJson.Default.DdlCommand));
        try
        {
            return (await _repeated.RunOnceAsync(
                () => _client.ExecuteAsync(new ExecuteRequest { Command = json }, cancellationToken: ct), ct)).Revision;
        }
        catch (MiniMilvusException e) when (RpcErrors.InDoubt(e) is var doubt && doubt != e)
        {
            throw doubt;
        }
    }

    public async ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
    {
        var json = ByteString.CopyFrom(JsonSerializer.SerializeToUtf8Bytes(commit, CatalogJson.Default.SegmentCommit));
        var request = new CommitRequest { Commit = json };
        if (commit is RegisterGrowing)
        {
            await _repeated.RunAsync(() => _client.CommitAsync(request, cancellationToken: ct), ct); // an insert waits for it
            return;
        }

        await RpcErrors.CallAsync(_client.CommitAsync(request, cancellationToken: ct), ct);
    }

    public ValueTask<long> RegisterAsync(string role, string address, CancellationToken ct) => RegisterAsync(role, address, null, ct);

    public async ValueTask<long> RegisterAsync(
        string role, string address, ImmutableSortedDictionary<string, string>? labels, CancellationToken ct)
    {
        var node = new RegisterRequest { Role = role, Address = address };
        node.Labels.Add(labels ?? ImmutableSortedDictionary<string, string>.Empty);
        var session = await CoordinatorSession.BeginAsync(_client, node, time, sessionLost, logger, ct);
        _sessions[session.Node] = session;
        return session.Node;
    }

    public async ValueTask<Term> AcquireDataChannelAsync(long nodeId, PChannel channel, CancellationToken ct)
    {
        var request = new AcquireDataChannelRequest { NodeId = nodeId, Channel = channel.Name };
        return new Term((await RpcErrors.CallAsync(_client.AcquireDataChannelAsync(request, cancellationToken: ct), ct)).Term);
    }

    public ValueTask ReportReaderPositionAsync(long nodeId, PChannel channel, LogPosition position, CancellationToken ct) =>
        _sessions[nodeId].ReportAsync(channel, position, ct);

    public async ValueTask<ChannelAssignment> ReportErrorAsync(ChannelAssignment assignment, CancellationToken ct)
    {
        var request = new ReportErrorRequest { Assignment = AssignmentGrpcService.ToWire(assignment) };
        return AssignmentGrpcService.FromWire(
            (await RpcErrors.CallAsync(_assignments.ReportErrorAsync(request, cancellationToken: ct), ct)).Assignment);
    }

    public async ValueTask<ChannelAssignment> TakeOverAsync(ChannelAssignment assignment, long nodeId, CancellationToken ct)
    {
        var request = new TakeOverRequest { Assignment = AssignmentGrpcService.ToWire(assignment), NodeId = nodeId };
        return AssignmentGrpcService.FromWire(
            (await RpcErrors.CallAsync(_assignments.TakeOverAsync(request, cancellationToken: ct), ct)).Assignment);
    }

    public async ValueTask<ChannelAssignment?> ReportLoadAsync(long nodeId, IReadOnlyDictionary<PChannel, long> rates, CancellationToken ct)
    {
        var request = new ReportLoadRequest { NodeId = nodeId, Rates = { rates.ToDictionary(r => r.Key.Name, r => r.Value) } };
        var response = await RpcErrors.CallAsync(_assignments.ReportLoadAsync(request, cancellationToken: ct), ct);
        return response.Suggested is null ? null : AssignmentGrpcService.FromWire(response.Suggested);
    }

    public async ValueTask LeaveAsync(long nodeId, CancellationToken ct) =>
        await new RepeatedCall(time, TransportLimits.LeaveWait)
            .RunAsync(() => _assignments.LeaveAsync(new LeaveRequest { NodeId = nodeId }, cancellationToken: ct), ct);

    private async ValueTask<TimestampRange> TimestampsAsync(AllocateTimestampsRequest request, CancellationToken ct)
    {
        var first = await _repeated.RunAsync(() => _allocations.Allocate(new Allocation { Timestamps = request }, ct), ct);
        return new TimestampRange(new Timestamp(first), request.Count);
    }
}
