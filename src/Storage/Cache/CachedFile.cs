using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Cache;

/// <summary>
/// A file of the disk tier. It contains the object unchanged, and its name contains the metadata, so a directory listing rebuilds the
/// index (docs/formats/cache.md).
/// </summary>
internal sealed partial class CachedFile(uint source, long serial, long bytes, string key)
{
    public const string Folder = "files";
    private const int BlockBytes = 4096;

    /// <summary>Leaves room for the other fields in a name of 255 characters.</summary>
    private const int EscapedKeyLengthMax = 190;

    public uint Source => source;

    /// <summary>Keeps a new download apart from an invalidated file of the same key that is still mapped.</summary>
    public long Serial => serial;

    public long Bytes => bytes;

    public string Key => key;

    /// <summary>Null until the download is complete.</summary>
    public uint? Checksum { get; set; }

    public string Path => PathWith(Checksum);

    public long DiskBytes => RoundToBlocks(bytes);

    public int Pins { get; set; }

    /// <summary>The verified mapping, which all views share. It is closed with the last pin.</summary>
    public FileView? Mapping { get; set; }

    public LinkedListNode<CachedFile> Node => field ??= new(this);

    public static long RoundToBlocks(long bytes) => Math.Max(1, (bytes + BlockBytes - 1) / BlockBytes) * BlockBytes;

    public static bool CanName(string key) => Escape(key).Length <= EscapedKeyLengthMax;

    /// <summary>Returns null for a file that the cache did not write.</summary>
    public static CachedFile? Parse(string name)
    {
        if (NamePattern().Match(name) is not { Success: true, Groups: var fields })
        {
            return null;
        }

        var file = new CachedFile((uint)Hex(1), Hex(2), Hex(3), Uri.UnescapeDataString(fields[5].Value.Replace('+', '/')))
        {
            Checksum = fields[4].Value == "partial" ? null : (uint)Hex(4),
        };
        return file.Path == $"{Folder}/{name}" ? file : null;

        long Hex(int index) => long.Parse(fields[index].ValueSpan, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }

    public string PathWith(uint? checksum) =>
        $"{Folder}/mmcache1-{source:x8}-{serial:x}-{bytes:x}-{(checksum is { } crc ? $"{crc:x8}" : "partial")}-{Escape(key)}";

    private static string Escape(string key) => Uri.EscapeDataString(key).Replace("%2F", "+", StringComparison.Ordinal);

    [GeneratedRegex("^mmcache1-([0-9a-f]{8})-([0-9a-f]{1,15})-([0-9a-f]{1,8})-([0-9a-f]{8}|partial)-(.+)$")]
    private static partial Regex NamePattern();
}
