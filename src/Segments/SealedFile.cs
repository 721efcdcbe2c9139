using System.Buffers;
using System.Buffers.Binary;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Segments;

/// <summary>
/// The frame that column, index and delete files share: a header (of 64 bytes in every version 1), content, footer of 16 bytes.
/// </summary>
internal static class SealedFile
{
    public const int HeaderBytes = 64;
    public const int FooterBytes = 16;
    public const int NoteAt = 32;
    private static ReadOnlySpan<byte> EndMagic => "MMEND\0\0\u0001"u8;

    public static int TotalBytes(long contentBytes, int headerBytes = HeaderBytes) =>
        contentBytes <= Array.MaxLength - headerBytes - FooterBytes
            ? (int)contentBytes + headerBytes + FooterBytes
            : throw MiniMilvusException.Invalid(
                ErrorReason.CapacityExceeded, $"a file of {contentBytes} bytes: a segment's files are limited to {Array.MaxLength}");

    /// <param name="subject">What the content is of: a field, an index, a collection.</param>
    /// <param name="note">What more the header says, up to 32 bytes.</param>
    public static void Begin(
        IBufferWriter<byte> to, ReadOnlySpan<byte> magic, int version, long subject, long contentBytes, int headerBytes = HeaderBytes,
        ReadOnlySpan<byte> note = default)
    {
        var header = to.GetSpan(headerBytes)[..headerBytes];
        header.Clear();
        magic.CopyTo(header);
        BinaryPrimitives.WriteInt32LittleEndian(header[8..], version);
        BinaryPrimitives.WriteInt32LittleEndian(header[12..], headerBytes);
        BinaryPrimitives.WriteInt64LittleEndian(header[16..], subject);
        BinaryPrimitives.WriteInt64LittleEndian(header[24..], contentBytes);
        note.CopyTo(header[NoteAt..]);
        to.Advance(headerBytes);
    }

    public static void End(ArrayBufferWriter<byte> to) => End(to, Crc32C.Of(to.WrittenSpan));

    /// <summary>The file around a content that stays where it lies.</summary>
    public static ReadOnlySequence<byte> Around(
        ReadOnlyMemory<byte>[] content, ReadOnlySpan<byte> magic, int version, long subject, ReadOnlySpan<byte> note)
    {
        var contentBytes = content.Sum(piece => (long)piece.Length);
        _ = TotalBytes(contentBytes);
        var header = new ArrayBufferWriter<byte>(HeaderBytes);
        Begin(header, magic, version, subject, contentBytes, note: note);
        return End(header.WrittenMemory, content);
    }

    /// <summary>The file of a header and a content that stay where they lie.</summary>
    public static ReadOnlySequence<byte> End(ReadOnlyMemory<byte> header, params ReadOnlySpan<ReadOnlyMemory<byte>> content)
    {
        // The footer is filled in afterwards, so that a file of many pieces is linked only once.
        var footer = new ArrayBufferWriter<byte>(FooterBytes);
        var file = JoinedMemory.Of([header, .. content, footer.GetMemory(FooterBytes)[..FooterBytes]]);
        End(footer, Crc32C.Of(file.Slice(0, file.Length - FooterBytes)));
        return file;
    }

    /// <summary>The CRC-32C of an intact file, derived from its footer without another pass over the content.</summary>
    public static uint WholeChecksum(ReadOnlySpan<byte> footer) =>
        Crc32C.Finish(Crc32C.Append(~Crc32C.Unmask(BinaryPrimitives.ReadUInt32LittleEndian(footer)), footer));

    /// <summary>Whether a footer is valid, given the CRC-32C of the whole file.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> footer, uint checksum) =>
        checksum == WholeChecksum(footer) && !footer[4..8].ContainsAnyExcept((byte)0) && footer[8..].SequenceEqual(EndMagic);

    /// <summary>Cuts off what follows a file, going by its unverified header. Without a plausible header, it cuts nothing.</summary>
    public static ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length < HeaderBytes)
        {
            return bytes;
        }

        var header = bytes.Span;
        var length = BinaryPrimitives.ReadInt32LittleEndian(header[12..]) + BinaryPrimitives.ReadInt64LittleEndian(header[24..]);
        return length >= HeaderBytes && length <= bytes.Length - FooterBytes ? bytes[..(int)(length + FooterBytes)] : bytes;
    }

    public static long SubjectOf(ReadOnlySpan<byte> file) => BinaryPrimitives.ReadInt64LittleEndian(file[16..]);

    /// <summary>The next column of a content, with the file's name in its errors.</summary>
    public static Column Column(ref ReadOnlyMemory<byte> content, string name)
    {
        try
        {
            return ColumnCodec.Decode(ref content);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            throw MiniMilvusException.Corrupted($"{name}: {e.Message}", e);
        }
    }

    /// <summary>Verifies a file of a version up to the given one and returns its content as a view.</summary>
    /// <param name="headerBytes">The header's size from version 2 on.</param>
    /// <param name="checksum">The CRC-32C of the whole file, if known. An intact file is then verified without reading its content.</param>
    public static ReadOnlyMemory<byte> Open(
        ReadOnlyMemory<byte> file, ReadOnlySpan<byte> magic, int version, long subject, string name, int headerBytes = HeaderBytes,
        uint? checksum = null)
    {
        var bytes = file.Span;
        if (bytes.Length < HeaderBytes + FooterBytes || !bytes[..8].SequenceEqual(magic))
        {
            throw MiniMilvusException.Corrupted($"{name}: expected magic {System.Text.Encoding.ASCII.GetString(magic)} in at least "
                + $"{HeaderBytes + FooterBytes} bytes, found {bytes.Length} bytes without it");
        }

        var footer = bytes[^FooterBytes..];
        var expected = BinaryPrimitives.ReadUInt32LittleEndian(footer);
        // Appending fixed bytes to a CRC is a bijection, so only the correct stored checksum extends to that of the whole file.
        var isIntact = checksum == WholeChecksum(footer);
        var found = isIntact ? expected : Crc32C.Mask(Crc32C.Of(bytes[..^FooterBytes]));
        if (expected != found || footer[4..8].ContainsAnyExcept((byte)0) || !footer[8..].SequenceEqual(EndMagic))
        {
            throw MiniMilvusException.Corrupted(
                $"{name}: expected checksum {expected:x8}, found {found:x8} over {bytes.Length - FooterBytes} bytes");
        }

        // Checked behind the checksum: a version we do not know is intact, and the message must say that it is newer, not broken.
        var written = BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        var header = BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]);
        var content = BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]);
        var expectedHeader = written == 1 ? HeaderBytes : headerBytes;
        if (written < 1 || written > version || header != expectedHeader || content != bytes.Length - expectedHeader - FooterBytes)
        {
            throw MiniMilvusException.Corrupted(
                $"{name}: expected format version {(version == 1 ? "" : "1 to ")}{version} with "
                + $"{bytes.Length - expectedHeader - FooterBytes} bytes of content, found version {written}, header {header}, "
                + $"content {content}");
        }

        var of = SubjectOf(bytes);
        return of == subject
            ? file[expectedHeader..^FooterBytes]
            : throw MiniMilvusException.Corrupted($"{name}: expected the file of {subject}, found that of {of}");
    }

    private static void End(ArrayBufferWriter<byte> to, uint checksum)
    {
        var footer = to.GetSpan(FooterBytes)[..FooterBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(footer, Crc32C.Mask(checksum));
        BinaryPrimitives.WriteUInt32LittleEndian(footer[4..], 0);
        EndMagic.CopyTo(footer[8..]);
        to.Advance(FooterBytes);
    }
}
