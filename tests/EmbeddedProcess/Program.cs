using System.Diagnostics.Metrics;
using System.Diagnostics.Tracing;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Embedded;

// An application with a 512 MiB heap and the default thread pool. It prints how an embedded database affects it, for HostProcessTests.
//   EmbeddedProcess CYCLES [SETTING=VALUE...]
var options = new EmbeddedMilvusOptions
{
    Settings = [.. args[1..].Select(a => a.Split('=')).Select(a => KeyValuePair.Create(a[0], (string?)a[1]))],
};
var unobserved = 0;
TaskScheduler.UnobservedTaskException += (_, e) =>
{
    unobserved++;
    Console.Error.WriteLine(e.Exception);
};
ThreadPool.GetMinThreads(out var minimumBefore, out _);
using (var forced = new ForcedCollections())
{
    await using var db = await EmbeddedMilvus.OpenTemporaryAsync(options);
    var held = Enumerable.Range(0, 83).Select(_ => GC.AllocateUninitializedArray<byte>(5 << 20)).ToList();
    Console.WriteLine($"rows written beside 415 MiB: {await WriteAsync(db, 30)}");
    Console.WriteLine($"becomes idle: {await Task.Factory.StartNew(BecomesIdle, TaskCreationOptions.LongRunning)}");
    Console.WriteLine($"forced collections: {forced.Count}");
    held.Clear();
}

var temporary = await EmbeddedMilvus.OpenTemporaryAsync(options);
await temporary.DisposeAsync();
var folder = new DirectoryInfo(temporary.Folder);
for (var i = 0; i < int.Parse(args[0], CultureInfo.InvariantCulture); i++)
{
    await using var db = await EmbeddedMilvus.OpenAsync(folder.FullName, options);
    await WriteAsync(db, 1);
    await (i % 3 == 1 ? db.Client.GetCollection("points").FlushAsync() : Task.CompletedTask);
}

// Nothing changes the catalog here, so a wait that the startup has abandoned is still pending at the end.
for (var i = 0; i < int.Parse(args[0], CultureInfo.InvariantCulture); i++)
{
    await (await EmbeddedMilvus.OpenAsync(folder.FullName, options)).DisposeAsync();
    await (await EmbeddedMilvus.OpenTemporaryAsync(options)).DisposeAsync();
}

folder.Delete(recursive: true);
GC.Collect();
GC.WaitForPendingFinalizers();
ThreadPool.GetMinThreads(out var minimumAfter, out _);
Console.WriteLine($"threads added to the pool's minimum: {minimumAfter - minimumBefore}");
Console.WriteLine($"unobserved exceptions: {unobserved}");
Console.WriteLine($"timers left: {Timer.ActiveCount}");
var meters = new HashSet<string>();
using var listener = new MeterListener { InstrumentPublished = (instrument, _) => meters.Add(instrument.Meter.Name) };
listener.Start();
Console.WriteLine($"meters left: [{string.Join(", ", meters.Where(name => name.StartsWith("MiniMilvus", StringComparison.Ordinal)))}]");

static async Task<int> WriteAsync(EmbeddedMilvus db, int rows)
{
    var points = await db.Client.CreateCollectionAsync(
        "points", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);
    await points.CreateIndexAsync("vector", IndexType.AutoIndex, SimilarityMetricType.L2);
    await points.LoadAsync();
    await points.WaitForCollectionLoadAsync();
    for (var id = 0L; id < rows; id++)
    {
        await points.InsertAsync([FieldData.Create("id", new[] { id }), FieldData.CreateFloatVector("vector", new float[] { id, 0 }, 2)]);
    }

    return (int)(await points.QueryAsync("id >= 0", new QueryParameters { ConsistencyLevel = ConsistencyLevel.Strong }))[0].RowCount;
}

// A loop that polls every second leaves no such gap in the pool's work. A slow machine only needs more attempts.
static bool BecomesIdle() => Enumerable.Range(0, 40).Any(_ =>
{
    var before = ThreadPool.CompletedWorkItemCount;
    Thread.Sleep(1500); // An awaited delay would itself count as work of the pool.
    return ThreadPool.CompletedWorkItemCount == before;
});

/// <summary>Counts the calls of GC.Collect, but not the collections that allocation causes.</summary>
internal sealed class ForcedCollections : EventListener
{
    public int Count { get; private set; }

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        const EventKeywords Collections = (EventKeywords)1;
        if (eventSource.Name == "Microsoft-Windows-DotNETRuntime")
        {
            EnableEvents(eventSource, EventLevel.Informational, Collections);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        const uint Blocking = 1, Background = 7, Compacting = 10, Aggressive = 17;
        Count += eventData is { EventName: "GCTriggered", Payload: [Blocking or Background or Compacting or Aggressive, ..] } ? 1 : 0;
    }
}
