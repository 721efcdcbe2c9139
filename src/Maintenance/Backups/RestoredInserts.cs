using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Backups;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>The inserts of a restore. Each has rows of one partition and one shard of the source.</summary>
/// <param name="name">The collection that receives them.</param>
/// <param name="progress">Is told the number of rows that are durable or left out.</param>
internal sealed class RestoredInserts(BackupReader backup, RestoreTarget target, string name, Func<long, Task> progress) : IDisposable
{
    private const long InsertBytes = 4L << 20;

    /// <summary>The rows of a step expire with its newest one, so a row outlives its time to live by at most this fraction of it.</summary>
    private const double StepFraction = 0.01;

    private readonly CollectionRecord _source = backup.Manifest.Collection;
    private readonly List<TickOrder> _shards = [];
    private Timestamp _lastCommit;

    public long InsertedRows { get; private set; }

    public long ExpiredRows { get; private set; }

    /// <summary>Inserts every row, one shard after another.</summary>
    public async Task InsertAllAsync(CancellationToken ct)
    {
        Open(InsertBytes);
        await InsertUntilAsync(Timestamp.Max, ct);
    }

    /// <summary>Inserts the rows that have not expired, oldest first across all shards, and returns their ages.</summary>
    public async Task<RestoredAges> InsertLiveAsync(TimeSpan life, Timestamp now, CancellationToken ct)
    {
        Open(InsertBytes / _source.Channels.Length); // All shards are read at once.
        foreach (var shard in _shards)
        {
            await foreach (var (_, rows) in shard.ReadUntilAsync(TimeToLive.ExpiredAt(_source, now), ct))
            {
                ExpiredRows += rows.Count;
                await progress(InsertedRows + ExpiredRows);
            }
        }

        // The source may be a restored collection itself.
        var sourceAges = RestoredAges.Of(_source);
        var ages = default(RestoredAges);
        while (await NextTickAsync(ct) is { } oldest)
        {
            await InsertUntilAsync(sourceAges.LastWrittenBy(sourceAges.WrittenAt(oldest).Plus(life * StepFraction)), ct);
            ages = ages.Add(_lastCommit, sourceAges.WrittenAt(_shards.Max(shard => shard.LastTick)));
        }

        return ages;
    }

    public void Dispose() => _shards.ForEach(shard => shard.Dispose());

    private void Open(long batchBytes) =>
        _shards.AddRange(backup.Manifest.Segments.GroupBy(segment => segment.Channel).Select(shard => backup.Merge(shard, batchBytes)));

    private async Task<Timestamp?> NextTickAsync(CancellationToken ct)
    {
        var ticks = new List<Timestamp?>();
        foreach (var shard in _shards)
        {
            ticks.Add(await shard.NextTickAsync(ct));
        }

        return ticks.Min();
    }

    private async Task InsertUntilAsync(Timestamp until, CancellationToken ct)
    {
        foreach (var shard in _shards)
        {
            await foreach (var (id, rows) in shard.ReadUntilAsync(until, ct))
            {
                var partition = _source.Partitions.FirstOrDefault(p => p.Id == id)?.Name
                    ?? throw MiniMilvusException.Corrupted($"{BackupManifest.Key}: expected a partition {id} for its segments, found none");
                _lastCommit = Timestamp.Later(_lastCommit, await target.InsertAsync(name, partition, _source.Schema, rows, ct));
                InsertedRows += rows.Count;
                await progress(InsertedRows + ExpiredRows);
            }
        }
    }
}
