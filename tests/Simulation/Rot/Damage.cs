using System.Buffers.Binary;
using System.Text.RegularExpressions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Simulation.Rot;

/// <summary>One injury to a <see cref="StorageImage"/>.</summary>
/// <param name="Kind">The kind is drawn before the place, so that rare places are hit often.</param>
/// <param name="Files">The new contents. Null means that the file is lost.</param>
internal sealed record Damage(string Kind, string Place, List<(string Path, byte[]? Bytes)> Files)
{
    public const string LostStore = "a lost log store", OldMetadata = "old metadata";

    public const string LostLogIndex = "a lost index or footer of a log";

    public string? Log { get; init; }

    /// <summary>Whether it is in a log segment that has entries above the truncation point.</summary>
    public bool IsInRetainedLog { get; init; }

    public CollectionId? Collection { get; init; }

    public bool IsOfMetadata { get; init; }

    /// <summary>Whether the damaged part can be derived from intact data. No backup or repair may then lose a row (D9).</summary>
    public bool IsDerived { get; init; }

    public bool IsOnLogStores => Files[0].Path.StartsWith("logstore", StringComparison.Ordinal);

    public bool IsLoss => Files[0].Bytes is null;

    /// <summary>The first damaged tick, if no later block confirms it and no other replica holds it (W16).</summary>
    public Timestamp? UnconfirmedFrom { get; init; }

    public bool Touches(CollectionRecord collection) =>
        IsOfMetadata || Collection == collection.Id || collection.Channels.Any(shard => shard.PChannel.Name == Log);

    public override string ToString() => $"{Kind} ({Place})";

    /// <summary>Lists the possible damage. Each entry is evaluated only if it is chosen.</summary>
    /// <param name="earlier">Provides the old metadata.</param>
    public static ILookup<string, Func<Damage>> FindAll(StorageImage image, StorageImage? earlier, Random random) =>
        new Finder(image, random).FindAll(earlier).ToLookup(found => found.Kind, found => found.Make);

    /// <summary>Like <see cref="FindAll"/>, without the segments of the logs.</summary>
    public static ILookup<string, Func<Damage>> FindInFiles(StorageImage image, Random random) =>
        new Finder(image, random).FindInFiles().ToLookup(found => found.Kind, found => found.Make);

    private sealed record Block(int Offset, int PayloadBytes, bool IsFooter, LogPosition First, LogPosition Confirmed);

    private sealed class Finder(StorageImage image, Random random)
    {
        private static readonly Regex s_logFile = new(@"^(?<store>logstore-\d/)?(?<path>logs/(?<log>[^/]+)/(?<segment>\d{8})(\.wal|/.+))$");

        private readonly List<(string Kind, Func<Damage> Make)> _found = [];

        public List<(string Kind, Func<Damage> Make)> FindInFiles()
        {
            var kinds = new FileKinds(image);
            foreach (var path in image.Files.Keys.Where(path => !path.StartsWith(StorageImage.Etcd, StringComparison.Ordinal)))
            {
                if (!s_logFile.IsMatch(path))
                {
                    AddFile(path, kinds);
                }
            }

            return _found;
        }

        public List<(string Kind, Func<Damage> Make)> FindAll(StorageImage? earlier)
        {
            FindInFiles();
            foreach (var segment in image.Files.Keys.Select(path => s_logFile.Match(path)).Where(match => match.Success)
                .GroupBy(match => (Log: match.Groups["log"].Value, Number: long.Parse(match.Groups["segment"].Value))))
            {
                var files = segment.GroupBy(match => match.Groups["path"].Value, match => match.Value);
                AddSegment(segment.Key.Log, segment.Key.Number, [.. files]);
            }

            foreach (var store in image.Files.Keys.GroupBy(path => path.Split('/')[0]).Where(files => files.Key.StartsWith("logstore")))
            {
                Add(new(LostStore, store.Key, [.. store.Select(path => (path, (byte[]?)null))]));
            }

            if (earlier is not null)
            {
                var paths = image.Files.Keys.Union(earlier.Files.Keys).Where(path => path.Split('/')[0] is "meta" or "etcd");
                Add(new(OldMetadata, $"of {earlier.TakenAt}", [.. paths.Select(path => (path, earlier.Files.GetValueOrDefault(path)))])
                {
                    IsOfMetadata = true,
                });
            }

            return _found;
        }

        private void AddFile(string path, FileKinds kinds)
        {
            var kind = kinds.KindOf(path);
            var damage = new Damage(kind, "", [])
            {
                Collection = ObjectPaths.ParseCollection(FileKinds.KeyOf(path)),
                IsOfMetadata = kind is FileKinds.Metadata or FileKinds.Mark,
                IsDerived = FileKinds.IsDerived(kind),
            };
            var used = image.Files[path].AsSpan().LastIndexOfAnyExcept((byte)0) + 1; // Journals are preallocated.
            _found.Add((kind, () => used == 0 || random.Next(3) == 0 ? Lose(damage, [path]) : Flip(damage, [path], 0, used)));
            foreach (var (part, from, until) in kinds.PartsOf(path, kind))
            {
                _found.Add((part, () => Flip(damage with { Kind = part, IsDerived = true }, [path], from, until)));
            }
        }

        /// <param name="files">Each file or object of the segment, with the paths of its replicas.</param>
        private void AddSegment(string log, long number, List<IGrouping<string, string>> files)
        {
            var records = LogRecords.Of(log, image.Metadata);
            var (record, truncated) = (records.Segments.GetValueOrDefault(number), records.Log!.TruncatedUntil);
            var blocks = files.ToDictionary(file => file.Key, file => BlocksOf(file.MaxBy(path => BlocksOf(path).Count)!));
            var confirmed = blocks.Values.SelectMany(all => all).Select(block => block.Confirmed).DefaultIfEmpty().Max();
            var isOpen = record?.State == LogSegmentState.Active;
            foreach (var file in files)
            {
                var isReplicated = file.First() != file.Key;
                var where = file.Key.Count(c => c == '/') == 4 ? "a sealed copy" : "a log";
                var whole = new Damage("", "", []) { Log = log, IsInRetainedLog = isOpen || record?.End > truncated };
                var derived = whole with { IsDerived = true };
                if (blocks[file.Key] is [] || file.Key.EndsWith(".wal", StringComparison.Ordinal))
                {
                    var size = file.Key.EndsWith(".wal", StringComparison.Ordinal) ? 64 : int.MaxValue;
                    AddEach($"the header or index of {where}", derived, 0, null, (damage, paths) => Flip(damage, paths, 0, size));
                }

                var first = blocks[file.Key].FirstOrDefault();
                var isTail = isOpen && first is { IsFooter: false } && (first.First >= confirmed || first.Offset > 0);
                var hasEntries = first is { IsFooter: false } || file.Key.EndsWith(".wal", StringComparison.Ordinal);
                var loss = hasEntries ? $"a lost file of {where}" : LostLogIndex;
                AddEach(loss, hasEntries ? whole : derived, 0, isTail ? first : null, Lose);
                foreach (var block in blocks[file.Key])
                {
                    var isLast = isOpen && !block.IsFooter && block.First >= confirmed;
                    var (kind, skipsHeader) = block switch
                    {
                        { IsFooter: true } => ("a footer", false),
                        _ when !isOpen && block.First >= record?.End => ("a block beyond a recorded end", false),
                        _ when isLast => ("a last block", false),
                        _ when block.First.Segment < truncated.Segment => ("a block of a truncated segment", false),
                        _ when block.First < truncated => ($"a truncated block of {where}", true),
                        _ => ($"a block of {where}", true),
                    };
                    var (end, tail) = (block.Offset + BlockHeader.Bytes + block.PayloadBytes, isLast ? block : null);
                    var start = skipsHeader ? block.Offset + BlockHeader.Bytes : block.Offset;
                    AddEach(kind, block.IsFooter ? derived : whole, end, tail, (damage, paths) => Flip(damage, paths, start, end));
                    if (skipsHeader)
                    {
                        // Restarted log stores cannot vouch for the end of a damaged open segment, so its repair names a possible loss.
                        var header = isReplicated && isOpen ? whole : derived;
                        AddEach($"the header of {kind}", header, end, tail, (damage, paths) => Flip(damage, paths, block.Offset, start));
                    }
                }

                void AddEach(string kind, Damage damage, int bytesMin, Block? tail, Func<Damage, List<string>, Damage> make)
                {
                    var holders = file.Where(path => image.Files[path].Length >= Math.Max(bytesMin, 1)).ToList();
                    var all = damage with { Kind = isReplicated ? $"{kind}, on all replicas" : kind };
                    if (holders.Count > 0)
                    {
                        _found.Add((all.Kind, () => make(all with { UnconfirmedFrom = TickOf(tail) }, holders)));
                    }

                    foreach (var one in isReplicated ? holders : [])
                    {
                        var single = damage with { Kind = $"{kind}, on one replica", Log = null };
                        _found.Add((single.Kind, () => make(single, [one])));
                    }
                }

                Timestamp? TickOf(Block? block)
                {
                    if (block is null)
                    {
                        return null;
                    }

                    var payload = image.Files[file.MaxBy(path => BlocksOf(path).Count)!].AsMemory(block.Offset + BlockHeader.Bytes);
                    var entry = payload.Slice(BlockHeader.EntryPrefixBytes, BinaryPrimitives.ReadInt32LittleEndian(payload.Span));
                    return MessageCodec.Decode(entry, block.First).TimeTick;
                }
            }
        }

        /// <summary>Walks the headers as docs/formats/log-block.md describes them.</summary>
        private List<Block> BlocksOf(string path)
        {
            var (bytes, blocks) = (image.Files[path], new List<Block>());
            var offset = path.EndsWith(".wal", StringComparison.Ordinal) ? 64 : 0;
            while (offset + BlockHeader.Bytes <= bytes.Length && bytes.AsSpan(offset).StartsWith(BlockHeader.Magic)
                && BitConverter.ToInt32(bytes, offset + 8) is >= 0 and var size
                && offset + BlockHeader.Bytes + (long)size <= bytes.Length)
            {
                blocks.Add(new(offset, size, bytes[offset + 5] == (byte)BlockType.Footer, Position(24), Position(40)));
                offset += BlockHeader.Bytes + size;
            }

            return blocks;

            LogPosition Position(int at) => new(BitConverter.ToInt64(bytes, offset + at), BitConverter.ToInt64(bytes, offset + at + 8));
        }

        private void Add(Damage damage) => _found.Add((damage.Kind, () => damage));

        private static Damage Lose(Damage damage, List<string> paths) =>
            damage with { Place = $"lost {string.Join(", ", paths)}", Files = paths.ConvertAll(path => (path, (byte[]?)null)) };

        private Damage Flip(Damage damage, List<string> paths, int from, int until)
        {
            var (offset, bit) = (random.Next(from, Math.Min(until, paths.Min(path => image.Files[path].Length))), random.Next(8));
            var files = paths.ConvertAll(path => (Path: path, Bytes: (byte[]?)[.. image.Files[path]]));
            files.ForEach(file => file.Bytes![offset] ^= (byte)(1 << bit));
            return damage with { Place = $"bit {bit} at offset {offset} of {string.Join(", ", paths)}", Files = files };
        }
    }
}
