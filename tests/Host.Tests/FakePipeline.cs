using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.LiveView.Events;

namespace MiniMilvus.Host.Tests;

/// <summary>One log that a test writes, a hub that hears of it, and a clock that moves from frame to frame.</summary>
internal sealed class FakePipeline : IPipelineSource
{
    public const string Log = "dml_0";
    public const string Shard = "dml_0_7v0";

    public FakePipeline(bool showsNames = true)
    {
        Hub = new EventHub(Time, showsNames);
        Hub.Open(this, NullLogger.Instance);
    }

    public ManualTime Time { get; } = new();

    public EventHub Hub { get; }

    public IReadOnlyList<ReaderView> Readers { get; set; } = [];

    public List<(LogMessage Message, long Bytes)> Recent { get; } = [];

    public PipelineState State { get; set; } = new(
        [new LogState(Log, new Term(1), true, default, [new ShardName(Shard, "docs")], [], null)]);

    public bool IsCatalogDown { get; set; }

    public ValueTask<PipelineState> LookAsync(CancellationToken ct) =>
        IsCatalogDown ? throw MiniMilvusException.Unavailable("the catalog is down") : new(State);

    IReadOnlyList<(LogMessage Message, long Bytes)> IPipelineSource.RecentOf(string log, int count) => Recent;

    /// <summary>Reports an insert of one row as the roles do, up to its acknowledgement.</summary>
    public void Insert(long entry, string text = "a secret")
    {
        var message = InsertOf(entry, text);
        Emit(Station.LogWriter, entry);
        Hub.Emit(new StationEvent(
            Station.TimeTickStage, Log, message.TimeTick, new LogPosition(0, entry), 1) { Message = message, Bytes = 100 });
        Emit(Station.GroupCommit, entry);
        Emit(Station.Durable, entry + 1);
        Emit(Station.AckTracker, entry);
    }

    public void Emit(Station station, long entry) => Hub.Emit(new StationEvent(station, Log, Timestamp.Zero, new LogPosition(0, entry), 1));

    public static LogMessage InsertOf(long entry, string text) => new()
    {
        Term = new Term(1), TimeTick = Timestamp.FromUnixMilliseconds(1000 + entry), Channel = new VChannel(Shard),
            Position = new LogPosition(0, entry),
        Body = new InsertBody(
            new CollectionId(7), new PartitionId(8), new SegmentId(9), 1,
            new RowBatch(new FieldId(100), [new StringColumn(new FieldId(100), new[] { text })])),
    };

    /// <summary>Lets the hub speak once more.</summary>
    public async Task FrameAsync()
    {
        await Time.DueWithinAsync(Bounds.FrameInterval);
        Time.Advance(Bounds.FrameInterval);
        await Time.DueWithinAsync(Bounds.FrameInterval);
    }
}

/// <summary>Reads a viewer's stream as a browser does.</summary>
internal sealed class Watcher(Viewer viewer) : IAsyncDisposable
{
    private readonly IAsyncEnumerator<Frame> _frames = viewer.ReadAsync(default).GetAsyncEnumerator();

    public string Text { get; private set; } = "";

    /// <summary>The events of the next frame; null when the stream has ended.</summary>
    public async Task<ImmutableArray<(string Name, JsonElement Data)>?> NextAsync()
    {
        if (!await _frames.MoveNextAsync())
        {
            return null;
        }

        Text = Encoding.UTF8.GetString(_frames.Current.Bytes.Span);
        return [.. Text.Split("\n\n", StringSplitOptions.RemoveEmptyEntries).Where(e => e[0] != ':').Select(Parse)];
    }

    private static (string Name, JsonElement Data) Parse(string text)
    {
        var lines = text.Split('\n');
        Assert.Equal(2, lines.Length);
        return (lines[0]["event: ".Length..], JsonElement.Parse(lines[1]["data: ".Length..]));
    }

    public async ValueTask DisposeAsync()
    {
        await _frames.DisposeAsync();
        viewer.Dispose();
    }
}
