using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Segments;

/// <summary>
/// Verifies a mapped index file against its block table (docs/formats/index-blocks.md). The table is a separate file, derived from an index
/// file that has been verified whole. Index files of any release can therefore get one, and losing it costs only time.
/// </summary>
internal sealed class IndexBlocks : BlockVerifier
{
    private const int FormatVersion = 1, BlocksPerYield = (1 << 20) / BlockBytes;
    private readonly ReadOnlyMemory<byte> _file, _checksums;
    private readonly string _path;
    private readonly long _indexId;

    /// <param name="file">The unverified index file.</param>
    /// <exception cref="MiniMilvusException">Corrupted: the table is damaged, or describes a file of another size.</exception>
    public IndexBlocks(ReadOnlyMemory<byte> table, ReadOnlyMemory<byte> file, long indexId, string path)
        : base(file)
    {
        (_file, _indexId, _path) = (file, indexId, path);
        _checksums = SealedFile.Open(table, Magic, FormatVersion, indexId, $"block table of {path}");
        Growth = BinaryPrimitives.ReadSingleLittleEndian(table.Span[SealedFile.NoteAt..]);
        if (_checksums.Length != sizeof(uint) * BlocksOf(file.Length) || file.Length < SealedFile.HeaderBytes + SealedFile.FooterBytes)
        {
            throw Damage($"expected {_checksums.Length / sizeof(uint)} blocks, found {file.Length} bytes");
        }
    }

    /// <summary>A statistic of a quantized graph. Computing it again would read most of the file.</summary>
    public float Growth { get; }

    /// <summary>A read of a damaged block throws what this returns.</summary>
    public Func<MiniMilvusException, Exception> OnDamage { get; set; } = damage => damage;

    private static ReadOnlySpan<byte> Magic => "MMBLOCKS"u8;

    /// <param name="file">An index file that has just been verified.</param>
    public static ReadOnlySequence<byte> Encode(ReadOnlySpan<byte> file, long indexId, float growth, string path)
    {
        var (checksums, whole) = (new byte[sizeof(uint) * BlocksOf(file.Length)], Crc32C.Start);
        for (var block = 0; block < BlocksOf(file.Length); block++)
        {
            if (block % BlocksPerYield == 0)
            {
                _ = block > 0 && Thread.Yield(); // A search may be waiting for the CPU.
                if (!MappedPages.TryPopulate(Slice(file, block, BlocksPerYield)))
                {
                    throw MiniMilvusException.Corrupted($"{path}: cannot read byte {block * BlockBytes}");
                }
            }

            BinaryPrimitives.WriteUInt32LittleEndian(checksums.AsSpan(sizeof(uint) * block), Crc32C.Of(Slice(file, block)));
            whole = Crc32C.Append(whole, Slice(file, block));
        }

        // Pages may have been dropped and read again since the file was verified. The table must never certify damage.
        return Crc32C.Finish(whole) == SealedFile.WholeChecksum(file[^SealedFile.FooterBytes..])
            ? SealedFile.Around([checksums], Magic, FormatVersion, indexId, MemoryMarshal.AsBytes([growth]))
            : throw MiniMilvusException.Corrupted($"{path}: the file has changed since it was verified");
    }

    /// <summary>
    /// Verifies the frame and returns the unverified content. The footer holds the checksum of the whole file, so this also rejects the
    /// table of an earlier file with the same path.
    /// </summary>
    public ReadOnlyMemory<byte> OpenContent(IndexedColumn of)
    {
        Verify(File[..SealedFile.HeaderBytes]);
        return IndexFile.Decode(_file, _indexId, _path, of, SealedFile.WholeChecksum(Verify(File[^SealedFile.FooterBytes..])));
    }

    public override void Prefetch(int start, int bytes) => MappedPages.Prefetch(File.Slice(start, bytes));

    public override Exception Reject(string problem) => OnDamage(Damage(problem));

    protected override void VerifyBlock(int block)
    {
        var bytes = Slice(File, block);
        if (!MappedPages.TryPopulate(bytes))
        {
            throw Reject($"cannot read byte {block * BlockBytes}");
        }

        var (expected, found) = (BinaryPrimitives.ReadUInt32LittleEndian(_checksums.Span[(sizeof(uint) * block)..]), Crc32C.Of(bytes));
        if (found != expected)
        {
            throw Reject($"expected checksum {expected:x8} for the block at byte {block * BlockBytes}, found {found:x8}");
        }
    }

    private static ReadOnlySpan<byte> Slice(ReadOnlySpan<byte> file, int block, int blocks = 1) =>
        file.Slice(block * BlockBytes, Math.Min(blocks * BlockBytes, file.Length - (block * BlockBytes)));

    private MiniMilvusException Damage(string problem) => MiniMilvusException.Corrupted($"{_path}: {problem}");
}
