using System.Collections.Frozen;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Reading;

/// <summary>Files to text. What a file is, its first bytes tell; among kinds of text its name does.</summary>
internal static class DocumentReader
{
    /// <summary>Part of every file's hash: a better reader reads all files again.</summary>
    public const int Version = 10;

    public const long BytesMax = 100 * 1024 * 1024;
    public const string WithoutText = "without text";

    private static readonly FrozenSet<string> Names = new[]
    {
        ".md", ".markdown", ".mdown", ".txt", ".text", ".log", ".rst", ".adoc", ".asc", ".org", "", ".html", ".htm", ".xhtml",
        ".pdf", ".docx", ".docm", ".xlsx", ".xlsm", ".pptx", ".pptm", ".epub", ".csv", ".tsv", ".tab", ".eml",
    }.ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether files of that name are documents, as far as one can tell without opening them.</summary>
    public static bool Knows(string name) => Names.Contains(Path.GetExtension(name)) || SourceCodeReader.Knows(name);

    public static bool IsMail(string name) => name.EndsWith(".eml", StringComparison.OrdinalIgnoreCase);

    /// <exception cref="UnreadableFileException">Nothing in it can be read.</exception>
    public static DocumentView Read(string name, byte[] bytes) =>
        bytes.Length == 0 ? throw new UnreadableFileException("empty") : Checked(() => ReadAs(name, bytes));

    /// <summary>What a reader gives, if that has text; however it fails, that is an <see cref="UnreadableFileException"/>.</summary>
    public static DocumentView Checked(Func<DocumentView> read)
    {
        try
        {
            var document = read();
            return string.IsNullOrWhiteSpace(document.Text) ? throw new UnreadableFileException(WithoutText) : document;
        }
        catch (Exception e) when (e is not (UnreadableFileException or OutOfMemoryException))
        {
            // The libraries have many ways to fail on a file that breaks its format's rules; to the user they are one.
            throw new UnreadableFileException($"damaged: {FirstLine(e.Message)}", e);
        }
    }

    private static DocumentView ReadAs(string name, byte[] bytes)
    {
        if (IsMail(name))
        {
            return MailReader.Read(name, bytes);
        }
        if (SourceCodeReader.Knows(name))
        {
            return SourceCodeReader.Read(name, bytes);
        }
        var extension = Path.GetExtension(name).ToUpperInvariant();
        var isZip = ZipPackage.IsZip(bytes);
        if ((!isZip && bytes.AsSpan(0, Math.Min(bytes.Length, 1024)).IndexOf("%PDF-"u8) >= 0) || extension == ".PDF")
        {
            return PdfReader.Read(name, bytes);
        }
        return extension switch
        {
            ".DOCX" or ".DOCM" => WordReader.Read(name, bytes),
            ".XLSX" or ".XLSM" => ExcelReader.Read(name, bytes),
            ".PPTX" or ".PPTM" => PowerPointReader.Read(name, bytes),
            ".EPUB" => EpubReader.Read(name, bytes),
            "" when isZip => WordReader.Read(name, bytes),
            _ when isZip => throw new UnreadableFileException("an archive, not a text file"),
            _ when bytes.AsSpan().StartsWith(ZipPackage.CompoundFileSignature) => throw ZipPackage.OldOfficeFile(name),
            ".HTML" or ".HTM" or ".XHTML" => HtmlReader.Read(name, bytes, isXhtml: extension == ".XHTML"),
            ".CSV" or ".TSV" or ".TAB" => TableReader.Read(name, TextDecoder.Decode(bytes)),
            ".MD" or ".MARKDOWN" or ".MDOWN" => MarkdownReader.Read(name, TextDecoder.Decode(bytes)),
            _ => PlainTextReader.Read(name, TextDecoder.Decode(bytes)),
        };
    }

    private static string FirstLine(string message) =>
        message.Split('\n')[0] is { Length: > 120 } line ? line[..120] : message.Split('\n')[0].Trim();
}
