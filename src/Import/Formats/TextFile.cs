using System.Text;
using System.Text.Unicode;

namespace MiniMilvus.Import.Formats;

/// <summary>Reads text files as UTF-8. A byte-order mark selects UTF-16 or UTF-32.</summary>
internal static class TextFile
{
    public const string NotUtf8 = "expected text in UTF-8, found other bytes; save the file as UTF-8";

    private static readonly (byte[] Mark, Encoding Encoding)[] s_marks =
    [
        ([0xFF, 0xFE, 0, 0], new UTF32Encoding(bigEndian: false, byteOrderMark: false, throwOnInvalidCharacters: true)),
        ([0, 0, 0xFE, 0xFF], new UTF32Encoding(bigEndian: true, byteOrderMark: false, throwOnInvalidCharacters: true)),
        ([0xEF, 0xBB, 0xBF], Encoding.UTF8),
        ([0xFF, 0xFE], new UnicodeEncoding(bigEndian: false, byteOrderMark: false, throwOnInvalidBytes: true)),
        ([0xFE, 0xFF], new UnicodeEncoding(bigEndian: true, byteOrderMark: false, throwOnInvalidBytes: true)),
    ];

    public static string Decode(ReadOnlySpan<byte> utf8) =>
        Utf8.IsValid(utf8) ? Encoding.UTF8.GetString(utf8) : throw new FormatException(NotUtf8);

    /// <summary>
    /// Rewinds the file to the first byte after its byte-order mark. Returns a stream that transcodes it and leaves it open, or null if the
    /// file can be read directly.
    /// </summary>
    public static async ValueTask<Stream?> ToUtf8Async(Stream file, CancellationToken ct)
    {
        var start = new byte[4];
        file.Position = 0;
        var count = await file.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, ct);
        var (mark, encoding) = Array.Find(s_marks, m => start.AsSpan(0, count).StartsWith(m.Mark));
        file.Position = mark?.Length ?? 0;
        return encoding is null or UTF8Encoding ? null : Encoding.CreateTranscodingStream(file, encoding, Encoding.UTF8, leaveOpen: true);
    }
}
