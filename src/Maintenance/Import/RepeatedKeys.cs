using MiniMilvus.Core.Rows;

namespace MiniMilvus.Maintenance.Import;

/// <summary>A row of the files.</summary>
/// <param name="Group">The index of its group of files.</param>
/// <param name="Row">Counted from 1.</param>
internal readonly record struct RowPlace(int Group, long Row);

/// <summary>
/// Finds a key that occurs twice in a partition, where the later row would replace the earlier. A row that names no partition
/// conflicts with those of every partition, as on the server (S21). A key may recur in other versions of the same document, because the
/// highest version wins in any order. The keys are spread over temporary files by their hash, and only one of those is in memory at a time.
/// </summary>
internal sealed class RepeatedKeys : IDisposable
{
    private readonly BinaryWriter?[] _buckets = new BinaryWriter?[256];

    public void Add(string partition, PrimaryKey key, RowVersion version, RowPlace place)
    {
        var bucket = _buckets[key.StableHash() % _buckets.Length] ??= new BinaryWriter(NewTemporaryFile());
        bucket.Write(partition);
        bucket.Write(key.ToString());
        bucket.Write(version.Tenant);
        bucket.Write(version.Document);
        bucket.Write(version.Version);
        bucket.Write(place.Group);
        bucket.Write(place.Row);
    }

    /// <summary>Returns null if no two rows conflict. No key can be added afterwards.</summary>
    public (string Key, RowPlace First, RowPlace Second)? Find(CancellationToken ct)
    {
        var seen = new SeenRows();
        foreach (var file in _buckets.OfType<BinaryWriter>().Select(bucket => bucket.BaseStream))
        {
            ct.ThrowIfCancellationRequested();
            seen.Clear();
            var end = file.Position;
            file.Position = 0;
            using var reader = new BinaryReader(file, System.Text.Encoding.UTF8, leaveOpen: true);
            while (file.Position < end)
            {
                var partition = reader.ReadString();
                var key = reader.ReadString();
                var version = new RowVersion(reader.ReadString(), reader.ReadString(), reader.ReadString());
                var place = new RowPlace(reader.ReadInt32(), reader.ReadInt64());
                if (seen.FindConflict(partition, key, version) is { } earlier)
                {
                    return (key, earlier, place);
                }

                seen.Add(partition, key, version, place);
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

    private sealed class SeenRows
    {
        private readonly Dictionary<string, RowPlace> _byKey = [];
        private readonly Dictionary<(string Partition, string Key), (RowVersion Version, RowPlace Place)> _byPartition = [];
        private readonly Dictionary<(string Partition, string Key, string Version), RowPlace> _byVersion = [];

        public RowPlace? FindConflict(string partition, string key, RowVersion version)
        {
            if (_byVersion.TryGetValue((partition, key, version.Version), out var sameVersion))
            {
                return sameVersion;
            }

            if (_byPartition.TryGetValue((partition, key), out var first))
            {
                return first.Version.IsSameDocument(version) ? null : first.Place;
            }

            if (partition.Length == 0)
            {
                return _byKey.TryGetValue(key, out var anywhere) ? anywhere : null;
            }

            return _byPartition.TryGetValue(("", key), out var unplaced) ? unplaced.Place : null;
        }

        public void Add(string partition, string key, RowVersion version, RowPlace place)
        {
            _byKey.TryAdd(key, place);
            _byPartition.TryAdd((partition, key), (version, place));
            _byVersion.Add((partition, key, version.Version), place);
        }

        public void Clear()
        {
            _byKey.Clear();
            _byPartition.Clear();
            _byVersion.Clear();
        }
    }
}
