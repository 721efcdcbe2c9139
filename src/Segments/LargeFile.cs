using System.Buffers.Binary;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Segments;

/// <summary>
/// The checksum and the two ends of a file, which suffice to verify it. Checks decode a small file, but only stream a large one, so that
/// their memory does not depend on its size.
/// </summary>
/// <param name="Checksum">The CRC-32C of the whole file.</param>
internal sealed record LargeFile(string Key, long Bytes, uint Checksum, byte[] Header, byte[] Footer)
{
    /// <summary>The size of one read. A file is large if it needs several.</summary>
    public const int PieceBytes = 4 << 20;

    public static async ValueTask<LargeFile> ReadAsync(IObjectStore store, string key, CancellationToken ct)
    {
        if (store.MapsViews)
        {
            // Unlike a range read, a view verifies the store's own checksum, and allocates nothing.
            using var view = await store.ViewAsync(key, ct);
            var all = view.Bytes;
            return new(key, all.Length, view.Checksum ?? Crc32C.Of(all.Span), HeaderOf(all.Span), FooterOf([], all.Span));
        }

        var (bytes, state, header, footer) = (0L, Crc32C.Start, Array.Empty<byte>(), Array.Empty<byte>());
        ReadOnlyMemory<byte> piece;
        do
        {
            piece = await store.GetRangeAsync(key, bytes, PieceBytes, ct);
            (header, footer) = (bytes == 0 ? HeaderOf(piece.Span) : header, FooterOf(footer, piece.Span));
            (bytes, state) = (bytes + piece.Length, Crc32C.Append(state, piece.Span));
        }
        while (piece.Length == PieceBytes);
        return new(key, bytes, Crc32C.Finish(state), header, footer);
    }

    /// <summary>Verifies a column of any size against its manifest.</summary>
    /// <param name="known">The column's file, if the caller has already read it.</param>
    public static async ValueTask VerifyColumnAsync(SegmentReader segment, SegmentFile file, LargeFile? known, CancellationToken ct)
    {
        if (file.IsEmbedded || file.Bytes <= PieceBytes)
        {
            await segment.ReadColumnAsync(file.Field, ct);
            return;
        }

        var found = known ?? await ReadAsync(segment.Store, file.Path, ct);
        if ((found.Bytes, found.Checksum) != (file.Bytes, file.Checksum))
        {
            throw MiniMilvusException.Corrupted($"{file.Path}: the manifest expects {file.Bytes} bytes with checksum {file.Checksum:x8}, "
                + $"found {found.Bytes} with {found.Checksum:x8}");
        }
    }

    /// <summary>Verifies a file in the frame of <see cref="SealedFile"/>.</summary>
    public void VerifyFrame(long subject)
    {
        Require(Header.Length == SealedFile.HeaderBytes && SealedFile.IsIntact(Footer, Checksum));
        if (BinaryPrimitives.ReadInt64LittleEndian(Header.AsSpan(16)) is var found && found != subject)
        {
            throw MiniMilvusException.Corrupted($"{Key}: expected the file of {subject}, found that of {found}");
        }
    }

    /// <summary>Verifies a file that ends with the plain checksum of all earlier bytes.</summary>
    public void VerifyTrailingChecksum() => Require(Footer.Length > sizeof(uint) && Footer.AsSpan(^sizeof(uint)..) is var stored
        && Checksum == Crc32C.Finish(Crc32C.Append(~BinaryPrimitives.ReadUInt32LittleEndian(stored), stored)));

    private static byte[] HeaderOf(ReadOnlySpan<byte> start) => start[..Math.Min(start.Length, SealedFile.HeaderBytes)].ToArray();

    /// <summary>The footer may span two pieces.</summary>
    private static byte[] FooterOf(byte[] before, ReadOnlySpan<byte> piece) =>
        [.. before.TakeLast(SealedFile.FooterBytes - piece.Length), .. piece[Math.Max(0, piece.Length - SealedFile.FooterBytes)..]];

    private void Require(bool isIntact)
    {
        if (!isIntact)
        {
            throw MiniMilvusException.Corrupted($"{Key}: expected a valid checksum at the end of {Bytes} bytes, found none");
        }
    }
}
