using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Rag.Library;

/// <param name="Stamp">Null if the file is so recent that another write could leave the same timestamp.</param>
internal sealed partial record FileContent(byte[] Bytes, FileStamp? Stamp, bool IsBeingWritten)
{
    private static readonly TimeSpan TimestampResolution = TimeSpan.FromSeconds(2);

    public string Hash { get; } = Convert.ToHexStringLower(SHA256.HashData([DocumentReader.Version, .. Bytes]));

    /// <summary>In Unix seconds.</summary>
    public long Modified { get; private init; }

    /// <summary>Why no version of the file belongs in the index, or null.</summary>
    public string? Exclusion { get; } = Bytes.AsSpan().Trim(" \t\r\n"u8).IsEmpty ? "empty"
        : PrivateKey().IsMatch(Encoding.Latin1.GetString(Bytes, 0, Math.Min(Bytes.Length, 1 << 20))) ? "contains a private key"
        : null;

    public static FileContent Read(string path)
    {
        var info = new FileInfo(path);
        var (bytes, stamp) = (new byte[Math.Min(info.Length, DocumentReader.BytesMax)], FileStamp.Of(info));
        var isRecent = (DateTime.UtcNow - stamp.Modified).Duration() < TimestampResolution;
        if (bytes.Length == 0)
        {
            // A pipe has no length either, and opening it would block. Many editors truncate a file before they write it.
            return new(bytes, stamp, IsBeingWritten: isRecent);
        }
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        file.ReadExactly(bytes);
        return new(bytes, isRecent ? null : stamp, NativeMethods.HasWriter(file) || FileStamp.Of(new FileInfo(path)) != stamp)
        {
            Modified = new DateTimeOffset(stamp.Modified).ToUnixTimeSeconds(),
        };
    }

    [GeneratedRegex(@"BEGIN [A-Z0-9 ]*PRIVATE KEY( BLOCK)? ?-{4,5}(\r|\n|\\n)|PuTTY-User-Key-File-\d: |AGE-SECRET-KEY-1\w{50}")]
    private static partial Regex PrivateKey();
}
