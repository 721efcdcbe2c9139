using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace MiniMilvus.Storage.Checksums;

/// <summary>Verifies each block of a mapped index file before its first use (Q19). Two threads may verify a block twice.</summary>
internal abstract class BlockVerifier(ReadOnlyMemory<byte> file)
{
    /// <summary>One page: a graph search reads a few hundred bytes at a time, at random.</summary>
    public const int BlockBytes = 1 << BlockBits;

    private const int BlockBits = 12;
    private readonly bool[] _isVerified = new bool[BlocksOf(file.Length)];

    protected ReadOnlySpan<byte> File => file.Span;

    public static int BlocksOf(long bytes) => (int)((bytes + BlockBytes - 1) >> BlockBits);

    /// <summary>The offset of a part of the file. It reads none of its bytes.</summary>
    public int OffsetOf<T>(ReadOnlySpan<T> part) => (int)Unsafe.ByteOffset(
        ref MemoryMarshal.GetReference(file.Span), ref Unsafe.As<T, byte>(ref MemoryMarshal.GetReference(part)));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool IsVerified(int start, int bytes)
    {
        var (first, last) = (start >> BlockBits, (start + bytes - 1) >> BlockBits);
        return _isVerified[first] & _isVerified[last] && (last - first < 2 || !_isVerified.AsSpan(first..last).Contains(false));
    }

    /// <summary>Returns a part of the file once it is verified, or throws.</summary>
    public ReadOnlySpan<T> Verify<T>(ReadOnlySpan<T> part)
    {
        if (!part.IsEmpty)
        {
            Verify(OffsetOf(part), part.Length * Unsafe.SizeOf<T>());
        }

        return part;
    }

    public void Verify(int start, int bytes)
    {
        if (IsVerified(start, bytes))
        {
            return;
        }

        Prefetch(start, bytes);
        for (var block = start >> BlockBits; block < BlocksOf(start + bytes); block++)
        {
            if (!_isVerified[block])
            {
                VerifyBlock(block);
                Volatile.Write(ref _isVerified[block], true);
            }
        }
    }

    /// <summary>Runs a check of verified content, and treats its <see cref="InvalidDataException"/> like a damaged block.</summary>
    public void Validate(Action check)
    {
        try
        {
            check();
        }
        catch (InvalidDataException e)
        {
            throw Reject(e.Message);
        }
    }

    /// <summary>Starts reading a range from the disk, without waiting for it.</summary>
    public abstract void Prefetch(int start, int bytes);

    /// <summary>Reports that the file is damaged, and returns the exception to throw.</summary>
    public abstract Exception Reject(string problem);

    /// <summary>Throws if the block is unreadable or damaged.</summary>
    protected abstract void VerifyBlock(int block);
}
