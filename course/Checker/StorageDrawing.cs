using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Draws the disks, the bucket, the log stores and the metadata at one instant, and counts the copies of each message.</summary>
internal sealed partial class StorageDrawing(World world)
{
    private static readonly Block s_fence = new("fence", BlockState.Fence);
    private readonly LogState? _log = world["metadata/log"] is { } json ? JsonSerializer.Deserialize<LogState>(json) : null;
    private readonly HashSet<(Message Message, Link Place, bool IsSynced)> _copies = [];

    public CatalogState Catalog { get; } =
        world["metadata/catalog"] is { } json ? JsonSerializer.Deserialize<CatalogState>(json)! : new(0, 0, []);

    /// <summary>Whether a panel drawn so far has an intact copy.</summary>
    public bool IsStored(Message message) => _copies.Any(copy => copy.Message == message);

    public bool IsDurable(Message message) => _copies.Where(copy => copy.Message == message && copy.IsSynced).ToList()
        is [{ Place: Link.Disk or Link.Bucket }] or { Count: > 1 };

    /// <summary>Fences are left out until chapter 6 introduces them.</summary>
    public Panel Disk(string title, SimulatedFiles disk, bool isSyncedOnly = false) => new(title,
    [
        .. disk.Snapshot().Where(file => file.IsNameDurable || !isSyncedOnly)
            .Where(file => world.Chapter.Number >= 6 || !world.Origins.IsFence(file.Name))
            .OrderBy(file => file.Name, StringComparer.Ordinal)
            .Select(file => File(disk, isSyncedOnly ? file with { Cached = file.Durable } : file)),
    ]);

    public Panel Bucket() => new("bucket",
    [
        .. Under("bucket/").GroupBy(item => LogSegmentName().Match(item.Key) is { Success: true } name ? name.Value : "other objects")
            .Select(objects => LogSegment(objects.Key, objects.Select(item => world.Origins.Of(item.Value) is { Count: > 0 } messages
                ? Record(messages, Link.Bucket, isSynced: true, item.Key)
                : s_fence with { Detail = item.Key }))),
        .. Under("files/").Select(file =>
        {
            var isCommitted = Catalog.Files.Contains(file.Key);
            var blocks = Message.Decode(file.Value).Select(m => new Block($"{m}", isCommitted ? BlockState.Durable : BlockState.Unused));
            return new Strip(file.Key, [.. blocks]) { Status = isCommitted ? "in the catalog" : "not in the catalog" };
        }),
    ]);

    /// <summary>A record that only other stores have is drawn as missing, so that the replicas line up.</summary>
    public Panel Store(Link store)
    {
        Link[] all = [Link.Store1, Link.Store2, Link.Store3];
        var names = all.SelectMany(link => Under($"{link}/")).Select(item => item.Key.Replace(".fence", "", StringComparison.Ordinal));
        return new(SimulatedServer.ServiceOf(store), [.. names.Distinct().Order(StringComparer.Ordinal).Select(Replica)]);

        Strip Replica(string name)
        {
            string[] RecordsAt(Link link) => world[$"{link}/{name}"]?.Split('\n') ?? [];
            var own = RecordsAt(store);
            return LogSegment(name,
            [
                .. own.Select((record, i) => Record(world.Origins.Of(record), store, isSynced: true, $"record {i}")),
                .. all.Select(RecordsAt).MaxBy(records => records.Length)!.Skip(own.Length)
                    .Select(record => new Block(Describe(world.Origins.Of(record)), BlockState.Missing) { Detail = "not here" }),
                .. world[$"{store}/{name}.fence"] is null ? [] : new[] { s_fence },
            ]);
        }
    }

    public Panel Metadata()
    {
        var logSegments = (_log?.Closed ?? []).Select(closed => closed.Name).Append(_log?.Open).OfType<string>()
            .Select(name => new Block(name, BlockState.Durable) { Detail = LogSegment(name, []).Status });
        var owner = world.Chapter.Number < 6 ? null : $"owned by epoch {_log?.Epoch ?? 0}";
        List<Strip> strips = [new("log segments", [.. logSegments]) { Status = owner }];
        if (world.Chapter.Shown.Contains(Link.DataCatalog) || Catalog.Files.Count > 0)
        {
            var files = Catalog.Files
                .Select(file => new Block(file, world[$"files/{file}"] is null ? BlockState.Missing : BlockState.Durable));
            strips.Add(new("catalog", [.. files]) { Status = $"checkpoint t{Catalog.Checkpoint}" });
        }

        return new("metadata", strips);
    }

    private static string Describe(IReadOnlyList<Message> messages) => messages switch
    {
        [] => "other data",
        [var first, _, .., var last] => $"{first} … {last}",
        _ => string.Join(", ", messages),
    };

    private Strip File(SimulatedFiles disk, FileSnapshot file)
    {
        var strip = LogSegment(file.Name, world.Origins.IsFence(file.Name) ? [s_fence] : Records(disk, file));
        string?[] notes =
        [
            strip.Status, file.IsNameDurable ? null : "name not synced",
            file.Cached.AsSpan().StartsWith(file.Durable) ? null : "truncation not synced",
        ];
        return strip with { Name = $"file {file.Name}", Status = string.Join(", ", notes.OfType<string>()) };
    }

    /// <summary>Splits a file where its appends began. A record is torn if its bytes differ from those that were appended.</summary>
    private IEnumerable<Block> Records(SimulatedFiles disk, FileSnapshot file)
    {
        var (cached, synced) = (Encoding.Latin1.GetString(file.Cached), file.Cached.AsSpan().CommonPrefixLength(file.Durable));
        var appends = world.Origins.Appends(disk, file.Name);
        for (int start = 0, end; start < cached.Length; start = end)
        {
            // After a truncation, several appends have begun at the same offset.
            var append = appends.Where(a => a.Offset == start).Reverse()
                .MaxBy(a => a.Bytes.Where((c, i) => start + i < cached.Length && cached[start + i] == c).Count())
                ?? new(start, cached[start..], []);
            var length = append.Bytes.Length;
            end = Math.Min(cached.Length, start + length);
            if (cached[start..end] == append.Bytes)
            {
                var detail = start < synced && synced < end ? $"{synced - start} of {length} bytes synced" : $"{length} bytes";
                yield return Record(append.Messages, Link.Disk, end <= synced && file.IsNameDurable, detail);
                continue;
            }

            end = appends.SkipWhile(a => a != append).Select(a => a.Offset).Where(offset => offset > start).Append(end).Min();
            yield return new(Describe(append.Messages), BlockState.Torn)
            {
                Detail = end - start < length ? $"torn: {end - start} of {length} bytes" : $"{length} bytes, damaged",
            };
        }
    }

    private Block Record(IReadOnlyList<Message> messages, Link place, bool isSynced, string detail)
    {
        _copies.UnionWith(messages.Select(message => (message, place, isSynced)));
        var unused = messages is not [.., var last] ? null
            : last.Timestamp <= world.Ledger.Truncated ? "no longer needed"
            : world.Ledger.Entries.Any(entry => entry.Message == last && entry.State == CellState.Lost) ? "not in the log"
            : null;
        var state = unused is not null ? BlockState.Unused : isSynced ? BlockState.Durable : BlockState.Cached;
        return new(Describe(messages), state) { Detail = unused ?? detail };
    }

    private Strip LogSegment(string name, IEnumerable<Block> blocks) => _log?.Closed.Find(closed => closed.Name == name) is { } found
        ? new(name, [.. blocks], StripKind.Sealed) { Status = $"closed at length {found.Length}" }
        : name == _log?.Open ? new(name, [.. blocks], StripKind.Growing) { Status = "open" }
        : new(name, [.. blocks]);

    private IEnumerable<(string Key, string Value)> Under(string prefix) => world.Values
        .Where(item => item.Value is not null && item.Key.StartsWith(prefix, StringComparison.Ordinal))
        .OrderBy(item => item.Key, StringComparer.Ordinal).Select(item => (item.Key[prefix.Length..], item.Value!));

    [GeneratedRegex(@"log-\d+\.\d+")]
    private static partial Regex LogSegmentName();
}
