using System.Diagnostics;
using System.Text;
using MiniMilvus.Client;
using MiniMilvus.Core.Events;

namespace MiniMilvus.EndToEnd;

/// <summary>Traces and metrics go where the usual environment variables say.</summary>
public sealed class TelemetryTests
{
    private const string Password = "only the tests know";
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    /// <summary>What takes its time otherwise; and two small segments are merged by themselves.</summary>
    private static readonly string[] s_soon =
    [
        "--streamingNode.truncationInterval", "00:00:00.1", "--queryNode.reportInterval", "00:00:00.1",
        "--dataCoord.compaction.mix.triggerInterval", "00:00:00.1", "--dataCoord.compaction.min.segment", "2",
        "--dataNode.smallSegmentRows", "0",
    ];

    /// <summary>The query node is another process, which knows of the insert by the log alone.</summary>
    [Fact]
    public async Task One_trace_follows_an_insert_from_the_client_through_every_station()
    {
        using var request = new Activity("a user's request").SetIdFormat(ActivityIdFormat.W3C);
        request.ActivityTraceFlags = ActivityTraceFlags.Recorded;
        request.Start();
        await using var collector = new TraceCollector(request.TraceId.ToHexString());
        using var folder = new DataFolder();
        string[] environment = ["env", $"OTEL_EXPORTER_OTLP_ENDPOINT={collector.Address}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf",
            "OTEL_BSP_SCHEDULE_DELAY=100", "OTEL_METRIC_EXPORT_INTERVAL=500"];
        await using var server = await ServerProcess.StartAsync(
            [.. environment, .. ServerProcess.Command(folder.Data, ["--roles", "coordinator,streamingnode,datanode,proxy", .. s_soon])]);
        await using var reader = await ServerProcess.StartAsync([.. environment,
            .. ServerProcess.Command(folder.Data, ["--roles", "querynode", "--coordinator", server.GrpcAddress, .. s_soon])]);
        using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"), "root", Password);
        var rows = await client.CreateCollectionAsync(
            "rows", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
        await rows.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
        await rows.LoadAsync();
        await rows.WaitForCollectionLoadAsync();

        await InsertAsync(1, 2);
        Assert.Equal(2, await rows.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
        // Two segments are merged, and the log is truncated below the newest entry that its reader has reported.
        string[] later = [StationTable.Of(Station.SegmentCompacted).Name, StationTable.Of(Station.LogTruncated).Name];
        var way = StationTable.All.Where(s => s.Way == StationWay.Row).Select(s => s.Name).ToList();
        await collector.WaitForAsync([.. way.Except(later), TraceCollector.Metrics], s_patience);
        await InsertAsync(3, 4);
        await collector.WaitForAsync(way, s_patience);
        Assert.True(collector.HasHeard("received"));
        Assert.False(collector.HasHeard(Password));
        Assert.False(collector.HasHeard(Convert.ToBase64String(Encoding.UTF8.GetBytes($"root:{Password}"))));

        async Task InsertAsync(params long[] keys)
        {
            await rows.InsertAsync([FieldData.Create("id", keys), FieldData.CreateFloatVector("vector", new float[2 * keys.Length], 2)]);
            await rows.FlushAsync();
        }
    }

    [Fact]
    public async Task Each_signal_is_sent_with_its_own_variables_and_names_its_process()
    {
        using var request = new Activity("a user's request").SetIdFormat(ActivityIdFormat.W3C);
        request.ActivityTraceFlags = ActivityTraceFlags.Recorded;
        request.Start();
        await using var general = new TraceCollector(request.TraceId.ToHexString());
        await using var traces = new TraceCollector(request.TraceId.ToHexString());
        using var folder = new DataFolder();
        await using var server = await ServerProcess.StartAsync(
        [
            "env", $"OTEL_EXPORTER_OTLP_ENDPOINT={general.Address}", $"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT={traces.Address}/v1/traces",
            "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf", "OTEL_EXPORTER_OTLP_METRICS_PROTOCOL=http/protobuf",
            "OTEL_EXPORTER_OTLP_HEADERS=x-key=general-key", "OTEL_EXPORTER_OTLP_TRACES_HEADERS=x-key=traces-key",
            "OTEL_SERVICE_NAME=the-users-name", "OTEL_BSP_SCHEDULE_DELAY=100", "OTEL_METRIC_EXPORT_INTERVAL=500",
            .. ServerProcess.Command(folder.Data, []),
        ]);
        using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"), "root", Password);
        var rows = await client.CreateCollectionAsync(
            "rows", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);

        await rows.InsertAsync([FieldData.Create("id", new long[] { 1 }), FieldData.CreateFloatVector("vector", new float[2], 2)]);

        await traces.WaitForAsync([StationTable.All.First(s => s.Way == StationWay.Row).Name], s_patience);
        await general.WaitForAsync([TraceCollector.Metrics], s_patience);
        Assert.Equal([TraceCollector.Metrics], general.Names);
        Assert.True(general.HasHeard("general-key") && traces.HasHeard("traces-key"));
        Assert.False(traces.HasHeard("general-key"));
        Assert.All([general, traces], collector =>
            Assert.True(collector.HasHeard("service.instance.id") && collector.HasHeard("the-users-name")));
    }
}
