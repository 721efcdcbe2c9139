using System.Collections.Immutable;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

/// <summary>How the time of a read is divided, within a process and across two.</summary>
public sealed class ReadProfileTests
{
    private static readonly ReadTimes s_ofNode = new(Seconds(3), Log: Seconds(1), default, Filtering: Seconds(2), default)
    {
        FilteredRows = 7,
    };

    private readonly ManualTime _time = new();
    private readonly FinishedReads _onNode = new();

    [Fact]
    public void Each_instant_is_charged_once_and_an_unfinished_phase_counts()
    {
        var profile = ReadProfile.Begin(_time);
        _time.Advance(Seconds(1));
        using var searching = ReadProfile.Enter(ReadPhase.Searching);
        _time.Advance(Seconds(2));
        using (ReadProfile.Enter(ReadPhase.Loading))
        using (ReadProfile.Enter(ReadPhase.Loading))
        {
            _time.Advance(Seconds(4));
        }

        using var filtering = ReadProfile.Enter(ReadPhase.Filtering);
        _time.Advance(Seconds(8));
        Assert.Equal(new ReadTimes(Seconds(15), default, Seconds(4), Seconds(8), Seconds(2)), profile.Measure());
        Assert.Equal(Seconds(1), profile.Measure().Other);
    }

    [Fact]
    public void Overlapping_calls_share_their_time_and_a_silent_node_is_unreported()
    {
        var profile = ReadProfile.Begin(_time);
        var (first, second) = (profile.BeginCall(), profile.BeginCall());
        _time.Advance(Seconds(4));
        profile.EndCall(first, s_ofNode);
        profile.EndCall(second, reported: null);
        var expected = new ReadTimes(Seconds(4), Seconds(0.5), default, Seconds(1), default) { Unreported = Seconds(2), FilteredRows = 7 };
        Assert.Equal(expected, profile.Measure());
    }

    [Fact]
    public async Task Remote_node_reports_in_its_response() =>
        Assert.Equal(s_ofNode, await ReadRemotelyAsync(_ => Task.CompletedTask, expectedError: null, default));

    [Fact]
    public async Task Remote_node_reports_with_its_error()
    {
        var times = await ReadRemotelyAsync(_ => throw MiniMilvusException.Unavailable("no"), typeof(MiniMilvusException), default);
        Assert.Equal(s_ofNode, times);
    }

    [Fact]
    public async Task Cancelled_remote_node_reports_in_its_own_process()
    {
        using var cancel = new CancellationTokenSource();
        var times = await ReadRemotelyAsync(async ct =>
        {
            await cancel.CancelAsync();
            await new TaskCompletionSource().Task.WaitAsync(ct);
        }, typeof(OperationCanceledException), cancel.Token);

        Assert.Equal(new ReadTimes { Total = Seconds(3), Unreported = Seconds(3) }, times);
        Assert.Equal(new FinishedRead("Shard query", null, ReadOutcome.Cancelled, s_ofNode), await _onNode.NextAsync());
    }

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private async Task<ReadTimes> ReadRemotelyAsync(Func<CancellationToken, Task> end, Type? expectedError, CancellationToken ct)
    {
        var isCalling = new TaskCompletionSource();
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        var node = new SlowNode(_time, isCalling.Task, end);
        builder.Services.AddSingleton(new QueryNodeGrpcService(node, null!, new CatalogView(null!, _time), null!, _onNode, _time));
        await using var server = builder.Build();
        server.MapGrpcService<QueryNodeGrpcService>();
        await server.StartAsync(CancellationToken.None);

        using var connections = new Connections(shown: null);
        var remote = new RemoteQueryNode(connections.Connect(server.Urls.Single()));
        var profile = ReadProfile.Begin(_time);
        var read = remote.RetrieveAsync(new() { Collection = default, Channels = [], Point = ReadPoint.AtLeast(default) }, ct).AsTask();
        isCalling.SetResult(); // The node may not advance the clock before the profile knows of the call.
        var error = await Record.ExceptionAsync(() => read);
        Assert.Equal(expectedError, error?.GetType());
        return profile.Measure();
    }

    private sealed class SlowNode(ManualTime time, Task start, Func<CancellationToken, Task> end) : IQueryNode
    {
        public async ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct)
        {
            await start;
            using (ReadProfile.Enter(ReadPhase.Log))
            {
                time.Advance(s_ofNode.Log);
            }

            using var filtering = ReadProfile.Enter(ReadPhase.Filtering);
            time.Advance(s_ofNode.Filtering);
            ReadProfile.Current!.AddFilteredRows(s_ofNode.FilteredRows);
            await end(ct);
            return new RetrieveResult([], 0, default);
        }

        public ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask<Timestamp> ReachAsync(
            CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) => throw new NotSupportedException();
    }
}
