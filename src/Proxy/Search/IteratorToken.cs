using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Search;

// Base64url of these little-endian values. Counts are varints.
//
//   always:               version u8, timestamp u64, metric u8
//   with BM25:            k1 f64, b f64, tokens f64, documents, terms, and the document frequency of each term
//   after the first hit:  score f32, flags u8, partition i64 if flagged, integer key i64, and to the end the UTF-8 of a string key

/// <summary>The whole state of a search iterator, so that any proxy can serve its next page.</summary>
/// <param name="At">The timestamp of the first page.</param>
/// <param name="Metric">That of the first page. <paramref name="After"/> is a score, so later pages must score alike (Q20).</param>
/// <param name="Statistics">With BM25, those of the first page.</param>
/// <param name="After">The last hit so far; null if there was none.</param>
internal sealed record IteratorToken(Timestamp At, MetricType Metric, CorpusStatistics? Statistics, SearchPlace? After)
{
    private const byte Version = 3;
    private const byte NoKey = 0, NumberKey = 1, TextKey = 2, HasPartition = 4;

    public string Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Version);
        writer.Write(At.Value);
        writer.Write((byte)Metric);
        if (Statistics is { Weights: var (k1, b), DocumentFrequencies: var frequencies })
        {
            Array.ForEach([k1, b, Statistics.Length], writer.Write);
            Array.ForEach([Statistics.Documents, frequencies.Length, .. frequencies], writer.Write7BitEncodedInt64);
        }

        if (After is var (score, key, partition))
        {
            writer.Write(score);
            var kind = key is null ? NoKey : key.Value.Text is null ? NumberKey : TextKey;
            writer.Write((byte)(partition is null ? kind : kind | HasPartition));
            if (partition is not null)
            {
                writer.Write(partition.Value.Value);
            }

            writer.Write(key?.Number ?? 0);
            writer.Write(Encoding.UTF8.GetBytes(key?.Text ?? ""));
        }

        return Base64Url.EncodeToString(bytes.ToArray());
    }

    public static IteratorToken Decode(string token)
    {
        try
        {
            var bytes = Base64Url.DecodeFromChars(token);
            using var reader = new BinaryReader(new MemoryStream(bytes));
            if (reader.ReadByte() != Version)
            {
                throw Invalid(token);
            }

            var at = new Timestamp(reader.ReadUInt64());
            var metric = (MetricType)reader.ReadByte();
            var statistics = metric == MetricType.BM25 ? ReadStatistics(reader) : null;
            var after = reader.BaseStream.Position == bytes.Length ? (SearchPlace?)null : ReadPlace(reader);
            return new(at, metric, statistics, after);
        }
        catch (Exception e) when (e is FormatException or EndOfStreamException)
        {
            throw Invalid(token);
        }
    }

    public static MiniMilvusException Invalid(string token) =>
        MiniMilvusException.Invalid($"invalid token format: search_iter_id: expected the token of an earlier page, found '{token}'");

    private static CorpusStatistics ReadStatistics(BinaryReader reader)
    {
        var (k1, b, length, documents) = (reader.ReadDouble(), reader.ReadDouble(), reader.ReadDouble(), reader.Read7BitEncodedInt64());
        var frequencies = ImmutableArray.CreateBuilder<long>();
        for (var terms = reader.Read7BitEncodedInt64(); terms > 0; terms--)
        {
            frequencies.Add(reader.Read7BitEncodedInt64());
        }

        return (k1, b, length) is ( >= 0 and <= 3, >= 0 and <= 1, >= 0 and <= long.MaxValue) && documents >= 0
            && frequencies.All(count => count >= 0 && count <= documents)
            ? new(documents, length, frequencies.ToImmutable()) { Weights = new(k1, b) }
            : throw new FormatException();
    }

    private static SearchPlace ReadPlace(BinaryReader reader)
    {
        var (score, flags) = (reader.ReadSingle(), reader.ReadByte());
        PartitionId? partition = (flags & HasPartition) == 0 ? null : new PartitionId(reader.ReadInt64());
        return new SearchPlace(score, ReadKey(reader, flags & ~HasPartition), partition);
    }

    private static PrimaryKey? ReadKey(BinaryReader reader, int kind) => (kind, reader.ReadInt64()) switch
    {
        (NoKey, _) => null,
        (NumberKey, var number) => new PrimaryKey(number),
        (TextKey, _) => new PrimaryKey(Encoding.UTF8.GetString(reader.ReadBytes((int)reader.BaseStream.Length))),
        _ => throw new FormatException(),
    };
}
