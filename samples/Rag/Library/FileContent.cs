using System.Security.Cryptography;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Rag.Library;

/// <param name="Stamp">Null if the file is so recent that another write could leave the same timestamp.</param>
internal sealed record FileContent(string Name, byte[] Bytes, FileStamp? Stamp, bool IsBeingWritten)
{
    private const int HeadBytes = 64 * 1024;
    private static readonly TimeSpan TimestampResolution = TimeSpan.FromSeconds(2);

    public string Hash { get; } = HashOf(DocumentReader.Version, Bytes);

    /// <summary>In Unix seconds.</summary>
    public long Modified { get; private init; }

    /// <summary>Why no version of the file belongs in the index, or null.</summary>
    public string? Exclusion { get; } = Bytes.AsSpan().Trim(" \t\r\n"u8).IsEmpty ? SkippedFiles.Empty : Secrets.Find(Name, Bytes);

    /// <summary>Whether a stored version was read from these bytes, by the current readers or earlier ones.</summary>
    public bool IsStoredAs(string? hash) => hash is { Length: > 0 }
        && (hash == Hash || Enumerable.Range(0, DocumentReader.Version).Reverse().Any(version => hash == HashOf((byte)version, Bytes)));

    /// <summary>Reads only the start of a large binary file.</summary>
    public static FileContent Read(FoundFile found)
    {
        var (path, name) = (found.FullPath, Path.GetFileName(found.Path));
        var info = new FileInfo(path);
        var (bytes, stamp) = (new byte[Math.Min(info.Length, HeadBytes)], FileStamp.Of(info));
        var isRecent = (DateTime.UtcNow - stamp.Modified).Duration() < TimestampResolution;
        if (bytes.Length == 0)
        {
            // A pipe has no length either, and opening it would block. Many editors truncate a file before they write it.
            return new(name, bytes, stamp, IsBeingWritten: isRecent);
        }
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        file.ReadExactly(bytes);
        if (stamp.Length > HeadBytes && !(DocumentReader.IsOtherBinary(name, bytes) && IsRejected(name, bytes)))
        {
            Array.Resize(ref bytes, (int)Math.Min(stamp.Length, DocumentReader.BytesMax));
            file.ReadExactly(bytes.AsSpan(HeadBytes));
        }
        return new(name, bytes, isRecent ? null : stamp, NativeMethods.HasWriter(file) || FileStamp.Of(new FileInfo(path)) != stamp)
        {
            Modified = new DateTimeOffset(stamp.Modified).ToUnixTimeSeconds(),
        };
    }

    public static bool IsRejected(string name, byte[] bytes) => RejectionOf(name, bytes) is not null;

    /// <summary>Why the readers cannot read these bytes, or null.</summary>
    public static string? RejectionOf(string name, byte[] bytes)
    {
        try
        {
            DocumentReader.Read(name, bytes);
            return null;
        }
        catch (UnreadableFileException e)
        {
            return e.Message;
        }
    }

    private static string HashOf(byte version, byte[] bytes)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData([version]);
        hash.AppendData(bytes);
        return Convert.ToHexStringLower(hash.GetCurrentHash());
    }
}
