using System.Diagnostics;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Engine.Telemetry;

namespace MiniMilvus.Host.Tests;

/// <summary>What becomes of an insert behind its answer is a part of its trace.</summary>
public sealed class StationTracesTests
{
    /// <summary>The log may drop an entry long before the index of its segment is built, or the segment is compacted.</summary>
    [Fact]
    public void A_traced_entry_has_a_span_of_each_station_that_it_passes_also_after_the_log_has_dropped_it()
    {
        var trace = new ActivityContext(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded);
        var spans = new List<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == StationTraces.Source,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span => spans.Add(span.DisplayName),
        };
        ActivitySource.AddActivityListener(listener);
        using var traces = new StationTraces(new ManualTime());
        var message = FakePipeline.InsertOf(5, "a row") with { Trace = trace };
        var behind = StationTable.All.Where(d => d.Way == StationWay.Row && d.Station >= Station.TimeTickStage).ToList();
        foreach (var station in behind.Select(d => d.Station).OrderByDescending(s => s == Station.TimeTickStage)
            .ThenByDescending(s => s == Station.LogTruncated))
        {
            var isEnd = station is Station.Durable or Station.CheckpointAdvanced or Station.LogTruncated;
            var isOfShard = station is Station.GrowingVisible or Station.WriteBuffer or Station.CheckpointAdvanced;
            traces.Emit(new StationEvent(station, isOfShard ? FakePipeline.Shard : FakePipeline.Log, message.TimeTick,
                isEnd ? message.Position.Next : message.Position, 1)
            {
                Message = station == Station.TimeTickStage ? message : null,
                Segment = new SegmentId(station == Station.SegmentCompacted ? 10 : 9),
                Replaced = station == Station.SegmentCompacted ? [new SegmentId(8), new SegmentId(9)] : [],
            });
        }

        Assert.Equal(behind.Select(d => d.Name).Order(), spans.Order());
    }
}
