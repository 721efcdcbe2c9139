using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Postings;

/// <summary>The content of a sparse vector field's index file: a header and blocks of <see cref="PackedPostings"/>.</summary>
public static class PostingFile
{
    public const int FormatVersion = 1;
    private const int HeaderBytes = 16;

    private static ReadOnlySpan<byte> Magic => "MMPOSTS1"u8;

    /// <summary>Indexes the sparse vectors of a segment, with one compute pool job per block.</summary>
    public static async Task<ReadOnlyMemory<byte>> BuildAsync(
        ReadOnlyMemory<ReadOnlyMemory<byte>> vectors, IComputePool pool, CancellationToken ct)
    {
        var blocks = new List<PackedPostings>();
        for (int first = 0; first < vectors.Length; first = blocks[^1].End)
            blocks.Add(await pool.RunAsync(() => BuildBlock(vectors.Span, first), ct));

        return Encode(prefixBytes: 0, blocks);
    }

    /// <summary>Validates the content and returns its blocks, which reference the content without copying it.</summary>
    /// <exception cref="InvalidDataException">The content is not a valid index of this many rows.</exception>
    public static ImmutableArray<PackedPostings> Open(ReadOnlyMemory<byte> content, int rows) => Open(content, rows, verifier: null);

    /// <param name="verifier">If given, only the headers are read now, and each posting list is validated at its first use.</param>
    internal static ImmutableArray<PackedPostings> Open(ReadOnlyMemory<byte> content, int rows, BlockVerifier? verifier)
    {
        verifier?.Verify(content.Span[..Math.Min(content.Length, HeaderBytes)]);
        Require(content.Length >= HeaderBytes && content.Span.StartsWith(Magic), "magic MMPOSTS1", $"{content.Length} bytes without it");
        ReadOnlySpan<int> header = MemoryMarshal.Cast<byte, int>(content.Span[Magic.Length..HeaderBytes]);
        Require(header[0] == FormatVersion, $"version {FormatVersion}", header[0]);
        Require(header[1] == rows, $"{rows} rows", header[1]);

        var blocks = ImmutableArray.CreateBuilder<PackedPostings>();
        int end = 0;
        for (ReadOnlyMemory<byte> rest = content[HeaderBytes..]; !rest.IsEmpty; rest = rest[blocks[^1].Bytes.Length..])
        {
            blocks.Add(PackedPostings.Open(end, rest, verifier));
            end = blocks[^1].End;
        }

        Require(end == rows, $"blocks of {rows} rows", end);
        return blocks.ToImmutable();
    }

    /// <summary>
    /// Serializes the blocks into a new array, after a gap. A format that embeds a posting file writes its own data into the gap, which
    /// avoids copying the postings again.
    /// </summary>
    internal static byte[] Encode(int prefixBytes, List<PackedPostings> blocks)
    {
        int offset = checked(prefixBytes + HeaderBytes);
        byte[] file = new byte[checked(offset + blocks.Sum(b => b.Bytes.Length))];
        Magic.CopyTo(file.AsSpan(prefixBytes));
        MemoryMarshal.AsBytes<int>([FormatVersion, blocks.Sum(b => b.Rows)]).CopyTo(file.AsSpan(prefixBytes + Magic.Length));
        foreach (PackedPostings block in blocks)
        {
            block.Bytes.CopyTo(file.AsMemory(offset));
            offset += block.Bytes.Length;
        }

        return file;
    }

    internal static void Require(bool condition, string expected, object found)
    {
        if (!condition) throw Invalid(expected, found);
    }

    internal static InvalidDataException Invalid(string expected, object found) => new($"postings: expected {expected}, found {found}");

    private static PackedPostings BuildBlock(ReadOnlySpan<ReadOnlyMemory<byte>> vectors, int first)
    {
        using var builder = new PostingBlockBuilder(first);
        for (int row = first; row < vectors.Length && !builder.IsFull; row++) builder.Add(SparseVector.Elements(vectors[row].Span));
        return PackedPostings.Of(builder.Build());
    }
}
