using System.Text.RegularExpressions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments;

/// <summary>A build of <c>minimilvus</c>, as an item of <c>--server</c>.</summary>
/// <param name="Label">Names it in tables and plots. The default is its kind.</param>
/// <param name="Name">Its kind and version, such as "native 0.7.0+16a4a0ea".</param>
internal sealed partial record ServerBuild(string Label, string Path, string Name)
{
    /// <summary>The name of the ordinary build that was compiled with this program.</summary>
    public const string Own = "minimilvus";

    [GeneratedRegex(@"^\d+\.\d+\.\d+[^+]*(\+\w{1,8})?")]
    private static partial Regex VersionLine { get; }

    /// <param name="text">[LABEL=]FILE</param>
    public static async Task<ServerBuild> FindAsync(string text)
    {
        var (label, file) = !File.Exists(text) && text.Split('=', 2) is [{ Length: > 0 } given, var rest] ? (given, rest) : (null, text);
        var path = file == Own ? ServerProgram.Own : System.IO.Path.GetFullPath(file);
        var folder = System.IO.Path.GetDirectoryName(path)!;
        try
        {
            var version = (await Target.RunToolAsync([.. ServerProgram.Command(path), "--version"])).Split('\n')[0];
            var kind = Directory.GetFiles(folder, "*coreclr.*").Length > 0 ? "composite"
                : File.Exists(System.IO.Path.Combine(folder, "minimilvus.dll")) ? "ordinary" : "native";
            return VersionLine.Match(version) is { Success: true } found
                ? new(label ?? kind, path, $"{kind} {found.Value}")
                : throw new InvalidOperationException($"its version is '{version}'");
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            throw MiniMilvusException.Invalid($"expected a build of minimilvus in '{file}', found: {Runner.Describe(e)}");
        }
    }
}
