using System.Buffers.Binary;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Sealed;

/// <summary>Parsing, alignment and validation shared by the sealed index formats.</summary>
internal static class Layouts
{
    public const int Alignment = 64;

    public static long AlignUp(long bytes) => (bytes + Alignment - 1) / Alignment * Alignment;

    public static int ReadInt32(ReadOnlySpan<byte> bytes, int offset) => BinaryPrimitives.ReadInt32LittleEndian(bytes[offset..]);

    public static int NumberOf(MetricType metric) => metric switch { MetricType.L2 => 0, MetricType.IP => 1, _ => 2 };

    public static MetricType MetricOf(int number) => CheckRange("metric", 0, 2, number) switch
    {
        0 => MetricType.L2,
        1 => MetricType.IP,
        _ => MetricType.Cosine,
    };

    public static int CheckRange(string what, int low, int high, int found) =>
        found >= low && found <= high ? found : throw Malformed(what, low == high ? low : $"{low}..{high}", found);

    /// <summary>Checks an array element, formatting its name only on failure.</summary>
    public static int CheckRange(string what, int which, int low, int high, int found) =>
        found >= low && found <= high ? found : CheckRange($"{what} {which}", low, high, found);

    public static InvalidDataException Malformed(string what, object expected, object found) =>
        new($"sealed index: {what}: expected {expected}, found {found}");

    /// <summary>Throws if a stored header differs from the header that was re-encoded from its parsed fields.</summary>
    public static void CheckHeader(ReadOnlySpan<byte> expected, ReadOnlySpan<byte> found)
    {
        int differs = expected.CommonPrefixLength(found);
        if (differs < expected.Length) throw Malformed($"header byte {differs}", expected[differs], found[differs]);
    }
}
