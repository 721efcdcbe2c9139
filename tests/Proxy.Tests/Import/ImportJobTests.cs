using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Proxy.Writes;
using MiniMilvus.Storage.Imports;
using ParquetSharp;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests.Import;

public sealed class ImportJobTests : IImportFiles, IAsyncDisposable
{
    /// <summary>Three chunks, so that the job waits in the middle of its row group.</summary>
    private const int Rows = 40_000;

    private readonly Harness _world = new();
    private readonly MemoryQuota _memory = new(64 << 20);

    public string Place => "the test's files";

    [Fact]
    public async Task Job_whose_writes_are_rejected_frees_its_memory_says_why_and_then_writes_each_row_once()
    {
        _world.Log.InsertFate = (_, _) => MiniMilvusException.Unavailable(ErrorReason.RateLimited, "memory is full");
        var waits = new List<(string Reason, long Bytes)>();
        await RunAsync(reason =>
        {
            if (reason.Contains("memory is full", StringComparison.Ordinal))
            {
                waits.Add((reason, _memory.Used));
                _world.Log.InsertFate = (_, _) => null;
            }
        });

        Assert.InRange(Assert.Single(waits).Bytes, 1, _memory.Peak - 1);
    }

    [Fact]
    public async Task Job_waits_for_the_memory_of_other_imports_and_says_so()
    {
        var others = _memory.Charge(_memory.BytesMax);
        var waits = new List<string>();
        await RunAsync(reason =>
        {
            waits.Add(reason);
            others.Dispose();
        });

        Assert.Equal(["memory that other imports use"], waits);
    }

    public ValueTask<Stream> OpenAsync(string path, CancellationToken ct)
    {
        var file = new MemoryStream();
        using (var writer = new ParquetFileWriter(file, [new Column<long>("id"), new Column<float[]>("vector")], leaveOpen: true))
        {
            using var group = writer.AppendRowGroup();
            Write(group, Enumerable.Range(0, Rows).Select(id => (long)id));
            Write(group, Enumerable.Repeat(new float[2], Rows));
            writer.Close();
        }

        return new(file);

        static void Write<T>(RowGroupWriter group, IEnumerable<T> values)
        {
            using var column = group.NextColumn().LogicalWriter<T>();
            column.WriteBatch(values.ToArray());
        }
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    /// <summary>Stops the job when it has written its rows, because no data node flushes them here.</summary>
    private async Task RunAsync(Action<string> onWait)
    {
        await _world.LoadedAsync(Create("c", fields: [Int64Key(), Vector()]));
        var options = new ProxyOptions();
        var catalog = new Catalog(_world.Coordinator, _world.Catalog, options, _world.Time);
        var collection = await catalog.FreshCollectionAsync(Catalog.DefaultDatabase, "c", default);
        var import = new ImportRecord(1, collection.Id, CollectionRecord.DefaultPartition, [new ImportFile(["a.parquet"])], Timestamp.Zero)
        {
            Part = collection.Partitions[0].Id,
        };
        var time = new ManualTime { HasRealTimers = true, Skips = _ => true };
        var place = new ImportPlace(this, new ImportReader("id:Int64"), IsAlone: true) { Memory = _memory };
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var job = new ImportJob(
            import, collection, place, _world.Handlers.ImportedRows, _world.Log, _world.Catalog, options, time,
            files => OnProgress(files[0]), keepAsync: (_, _) => new(import));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => job.RunAsync(stop.Token));
        var keys = _world.Log.Bodies.OfType<InsertBody>().SelectMany(insert => KeyColumns.KeysOf(insert.Rows.PrimaryKeyColumn));
        Assert.Equal(Enumerable.Range(0, Rows).Select(id => (long)id), keys.Select(key => key.Number).Order());
        Assert.Equal((0, null), (_memory.Used, job.Files[0].WaitsFor));

        void OnProgress(ImportFile file)
        {
            if (file.WaitsFor is { } reason)
            {
                onWait(reason);
            }

            if (file.Rows == Rows)
            {
                stop.Cancel();
            }
        }
    }
}
