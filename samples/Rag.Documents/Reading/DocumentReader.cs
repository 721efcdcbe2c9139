using System.Collections.Frozen;

namespace MiniMilvus.Rag.Reading;

/// <summary>Reads files as text. The content decides whether a file is plain text, and the extension selects the parser.</summary>
public static class DocumentReader
{
    /// <summary>Part of every file's hash, so that incrementing it makes existing stores read their files again.</summary>
    public const int Version = 18;

    public const long BytesMax = 100 * 1024 * 1024;
    public const string WithoutText = "without text";

    /// <summary>The reason for a binary file whose extension does not promise text.</summary>
    public const string Binary = "a binary file";

    private static readonly FrozenSet<string> NeverDocuments = (
        ".jpg .jpeg .png .gif .webp .heic .avif .bmp .tif .tiff .ico .psd .cr2 .nef .arw .dng .mp3 .m4a .flac .ogg .wav .mp4 .mov .mkv"
        + " .avi .webm .zip .gz .tgz .bz2 .xz .zst .7z .rar .tar .jar .iso .dmg .exe .dll .so .dylib .o .class .pyc .ttf .otf .woff .woff2"
        + " .tmp .swp .part .crdownload").Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether a file is worth opening. False for media, archives, executables and temporary files.</summary>
    public static bool Knows(string name) => !NeverDocuments.Contains(Path.GetExtension(name));

    /// <summary>Whether the start of a file shows that it is neither text nor a document, so that the rest need not be read.</summary>
    public static bool IsOtherBinary(string name, byte[] head) => Path.GetExtension(name).ToUpperInvariant() switch
    {
        ".PDF" or ".EML" or ".DOCX" or ".DOCM" or ".XLSX" or ".XLSM" or ".PPTX" or ".PPTM" or ".EPUB" => false,
        "" when ZipPackage.IsZip(head) => false,
        _ => head.AsSpan().IndexOf("%PDF-"u8) < 0 && TextDecoder.StartsAsBinary(head),
    };

    internal static bool IsMail(string name) => name.EndsWith(".eml", StringComparison.OrdinalIgnoreCase);

    /// <exception cref="UnreadableFileException">The file has no readable text.</exception>
    public static DocumentView Read(string name, byte[] bytes) =>
        bytes.Length == 0 ? throw new UnreadableFileException("empty") : Checked(() => ReadAs(name, bytes));

    /// <summary>Runs a reader, and reports any failure or a blank result as an <see cref="UnreadableFileException"/>.</summary>
    internal static DocumentView Checked(Func<DocumentView> read)
    {
        try
        {
            var document = read();
            return string.IsNullOrWhiteSpace(document.Text) ? throw new UnreadableFileException(WithoutText) : document;
        }
        catch (Exception e) when (e is not (UnreadableFileException or OutOfMemoryException))
        {
            // Each parser has its own exceptions for malformed files.
            throw new UnreadableFileException($"damaged: {FirstLine(e.Message)}", e);
        }
    }

    private static DocumentView ReadAs(string name, byte[] bytes)
    {
        var extension = Path.GetExtension(name).ToUpperInvariant();
        var isZip = ZipPackage.IsZip(bytes);
        return extension switch
        {
            _ when extension == ".PDF" || bytes.AsSpan().TrimStart(" \r\n"u8).StartsWith("%PDF-"u8) => PdfReader.Read(name, bytes),
            _ when bytes.AsSpan().StartsWith(@"{\rtf"u8) => throw new UnreadableFileException("an RTF file: save it as .docx"),
            ".ODT" or ".ODS" or ".ODP" when isZip => throw new UnreadableFileException(
                $"an OpenDocument file: save it as {extension switch { ".ODS" => ".xlsx", ".ODP" => ".pptx", _ => ".docx" }}"),
            ".EML" => MailReader.Read(name, bytes),
            ".DOCX" or ".DOCM" => WordReader.Read(name, bytes),
            ".XLSX" or ".XLSM" => ExcelReader.Read(name, bytes),
            ".PPTX" or ".PPTM" => PowerPointReader.Read(name, bytes),
            ".EPUB" => EpubReader.Read(name, bytes),
            "" when isZip => WordReader.Read(name, bytes),
            _ when isZip => throw new UnreadableFileException("an archive, not a text file"),
            _ when bytes.AsSpan().StartsWith(ZipPackage.CompoundFileSignature) => throw ZipPackage.OldOfficeFile(name),
            ".HTML" or ".HTM" or ".XHTML" => HtmlReader.Read(name, bytes, isXhtml: extension == ".XHTML"),
            ".CSV" or ".TSV" or ".TAB" => TableReader.Read(name, Decode()),
            ".MD" or ".MARKDOWN" or ".MDOWN" or ".MDX" or ".QMD" or ".RMD" => MarkdownReader.Read(name, Decode()),
            ".IPYNB" => NotebookReader.TryRead(name, Decode()) ?? SourceCodeReader.Read(name, Decode()),
            ".TXT" or ".TEXT" or ".LOG" or ".RST" or ".ADOC" or ".ASC" or ".ORG" or ".TEX" => PlainTextReader.Read(name, Decode()),
            _ when TextDecoder.StartsAsBinary(bytes) => throw new UnreadableFileException(Binary),
            "" => PlainTextReader.Read(name, Decode()),
            _ => SourceCodeReader.Read(name, Decode()),
        };

        SourceText Decode() => TextDecoder.DecodeVerbatim(bytes);
    }

    private static string FirstLine(string message) =>
        message.Split('\n')[0] is { Length: > 120 } line ? line[..120] : message.Split('\n')[0].Trim();
}
