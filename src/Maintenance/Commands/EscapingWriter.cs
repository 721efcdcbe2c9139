using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>
/// Prints messages that quote keys, names or the content of files. It escapes control characters, so that such text can neither control
/// the terminal nor pass for another line. Only <c>WriteLine</c> ends a line.
/// </summary>
internal sealed partial class EscapingWriter(TextWriter terminal) : TextWriter(CultureInfo.InvariantCulture)
{
    public override Encoding Encoding => terminal.Encoding;

    public static string Escape(string text) =>
        Special().Replace(text, match => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)match.Value[0]:x4}"));

    public override void Write(char value) => terminal.Write(Escape(value.ToString()));

    public override void WriteLine(string? value) => terminal.WriteLine(Escape(value ?? ""));

    public override Task WriteLineAsync(string? value) => terminal.WriteLineAsync(Escape(value ?? ""));

    [GeneratedRegex(@"[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]")]
    private static partial Regex Special();
}
