using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>There is one copy of a fresh row, and what lies around it is small. Alone: it looks at the memory of the process.</summary>
[Collection(nameof(FreshRowMemoryTests))]
[CollectionDefinition(nameof(FreshRowMemoryTests), DisableParallelization = true)]
public sealed class FreshRowMemoryTests(ITestOutputHelper output)
{
    private const int Batches = 40;
    private const int BatchRows = 1_000;
    private const int Dim = 128;
    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new FieldSchema { Id = World.Id, Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
            new FieldSchema { Id = World.Vector, Name = "v", Type = DataType.FloatVector, Dim = Dim },
        ],
    };

    [Theory]
    [InlineData(MetricType.L2)]
    [InlineData(MetricType.Cosine)]
    [Trait("Speed", "Slow")]
    public void Fresh_row_uses_at_most_1_3_times_its_column_bytes(MetricType metric)
    {
        // Several times: what earlier tests have left behind may go in the middle of one.
        var times = Enumerable.Range(0, 5).Select(_ => TimesItsColumns(metric)).Order().ToArray();
        output.WriteLine($"{string.Join(' ', times.Select(t => $"{t:0.000}"))} times the columns");
        Assert.InRange(times[2], 1.0, 1.3);
    }

    private static double TimesItsColumns(MetricType metric)
    {
        const long columns = (long)Batches * BatchRows * (sizeof(long) + (Dim * sizeof(float)));
        var before = Held();
        var segment = GrowingSegment.Create(
            new SegmentId(1), new PartitionId(50), s_schema, _ => new GrowingSearch(metric, new()), new QueryNodeOptions());
        for (var batch = 0; batch < Batches; batch++)
        {
            segment.Append(Decoded(batch), new Timestamp((ulong)batch + 1), 0);
        }

        var held = Held() - before;
        Assert.Equal(Batches * BatchRows, segment.Rows);
        segment.Retire();
        return held / (double)columns;
    }

    private static long Held()
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        return GC.GetTotalMemory(forceFullCollection: true) + NativePages.TotalBytes;
    }

    /// <summary>Rows as a reader of the log gets them: out of a message's bytes.</summary>
    private static RowBatch Decoded(int batch)
    {
        var ids = new long[BatchRows];
        var values = new float[BatchRows * Dim];
        for (var row = 0; row < BatchRows; row++)
        {
            ids[row] = ((long)batch * BatchRows) + row;
            values.AsSpan(row * Dim, Dim).Fill(row);
        }

        var rows = new RowBatch(
            World.Id, [new ScalarColumn<long>(World.Id, DataType.Int64, ids), new FloatVectorColumn(World.Vector, Dim, values)]);
        var message = new LogMessage
        {
            Term = new Term(1), TimeTick = new Timestamp(1), Channel = new VChannel("p_5v0"),
            Body = new InsertBody(World.Collection, World.Partition, new SegmentId(1), 1, rows)
        };
        return ((InsertBody)MessageCodec.Decode(MessageCodec.Encode(message), LogPosition.Beginning).Body).Rows;
    }
}
