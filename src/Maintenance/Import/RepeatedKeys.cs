using MiniMilvus.Core.Rows;

namespace MiniMilvus.Maintenance.Import;

/// <summary>A row of the files.</summary>
/// <param name="Group">The index of its group of files.</param>
/// <param name="Row">Counted from 1.</param>
internal readonly record struct RowPlace(int Group, long Row);

/// <summary>
/// Finds a key that occurs twice in a partition, where the later row would replace the earlier. A row that names no partition
/// conflicts with those of every partition, as on the server (S21). The keys are spread over temporary files by their hash, and only one of
/// those is in memory at a time.
/// </summary>
internal sealed class RepeatedKeys : IDisposable
{
    private readonly BinaryWriter?[] _buckets = new BinaryWriter?[256];

    public void Add(string partition, PrimaryKey key, RowPlace place)
    {
        var bucket = _buckets[key.StableHash() % _buckets.Length] ??= new BinaryWriter(NewTemporaryFile());
        bucket.Write(partition);
        bucket.Write(key.ToString());
        bucket.Write(place.Group);
        bucket.Write(place.Row);
    }

    /// <summary>Returns null if every key is unique. No key can be added afterwards.</summary>
    public (string Key, RowPlace First, RowPlace Second)? Find(CancellationToken ct)
    {
        var seen = new Dictionary<(string Partition, string Key), RowPlace>();
        var seenAnywhere = new Dictionary<string, RowPlace>();
        foreach (var file in _buckets.OfType<BinaryWriter>().Select(bucket => bucket.BaseStream))
        {
            ct.ThrowIfCancellationRequested();
            seen.Clear();
            seenAnywhere.Clear();
            var end = file.Position;
            file.Position = 0;
            using var reader = new BinaryReader(file, System.Text.Encoding.UTF8, leaveOpen: true);
            while (file.Position < end)
            {
                var row = (Partition: reader.ReadString(), Key: reader.ReadString());
                var place = new RowPlace(reader.ReadInt32(), reader.ReadInt64());
                var isRepeated = row.Partition.Length == 0
                    ? seenAnywhere.TryGetValue(row.Key, out var earlier)
                    : seen.TryGetValue(row, out earlier) || seen.TryGetValue(("", row.Key), out earlier);
                if (isRepeated)
                {
                    return (row.Key, earlier, place);
                }

                seen.Add(row, place);
                seenAnywhere.TryAdd(row.Key, place);
            }
        }

        return null;
    }

    public void Dispose()
    {
        foreach (var bucket in _buckets)
        {
            bucket?.Dispose();
        }
    }

    /// <summary>The file is deleted while it is open, so that a killed process leaves nothing behind.</summary>
    private static FileStream NewTemporaryFile()
    {
        var path = Path.GetTempFileName();
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete);
        File.Delete(path);
        return file;
    }
}
