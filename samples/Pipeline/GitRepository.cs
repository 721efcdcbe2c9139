using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace MiniMilvus.Pipeline;

/// <summary>The source: the Markdown and text files in the commits of the checked-out branch.</summary>
internal sealed class GitRepository
{
    private const int PassageCharsMax = 1000;
    private const int PassagesMax = 10_000;
    private readonly string _folder;

    public GitRepository(string folder)
    {
        _folder = folder;
        Git("rev-parse", "--git-dir");
    }

    /// <summary>
    /// The commits to apply, oldest first. A merge counts as one commit. If the last applied commit is the newest, or a rewritten or
    /// shallow history lacks it, the result is the newest commit alone.
    /// </summary>
    public Queue<string> CommitsAfter(string applied)
    {
        var history = Encoding.ASCII.GetString(Git("rev-list", "--first-parent", "--reverse", "--ignore-missing", "HEAD", "--"))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var later = applied == "" ? history : [.. history.SkipWhile(commit => commit != applied).Skip(1)];
        return new(later.Length > 0 ? later : history.TakeLast(1));
    }

    /// <summary>The version of each document in a commit, which is the hash of its content.</summary>
    public Dictionary<string, string> Documents(string commit)
    {
        // Latin-1 preserves the bytes of a name. Modes other than 100xxx are links and submodules.
        var tree = Encoding.Latin1.GetString(Git("ls-tree", "-r", "-z", "--full-tree", commit));
        return tree.Split('\0').Select(entry => Regex.Match(entry, @"^100\d+ blob (\w+)\t([^\0]*\.(?i:md|txt))\z"))
            .Where(entry => entry.Success).ToDictionary(entry => PathOf(entry.Groups[2].Value), entry => entry.Groups[1].Value);
    }

    /// <summary>A passage is a paragraph, or a line of a long one, so an edit leaves the other passages as they were.</summary>
    public List<string> Passages(string path, string version)
    {
        using var reader = new StreamReader(new MemoryStream(Git("cat-file", "blob", version)), detectEncodingFromByteOrderMarks: true);
        var text = reader.ReadToEnd().ReplaceLineEndings("\n");
        var passages = text.Split("\n\n").SelectMany(paragraph => paragraph.Length <= PassageCharsMax ? [paragraph] : paragraph.Split('\n'))
            .SelectMany(piece => piece.EnumerateRunes().Chunk(PassageCharsMax)).Select(runes => string.Concat(runes).Trim())
            .Where(passage => passage.Length > 0).Take(PassagesMax + 1).ToList();
        if (text.Contains('\0') || passages.Count > PassagesMax)
        {
            Console.Error.WriteLine($"Skipping {path}: it is binary, or has more than {PassagesMax} passages");
            return [];
        }

        return passages;
    }

    /// <summary>A name that is not UTF-8 is percent-encoded. The slash keeps it apart from every path in Git.</summary>
    private static string PathOf(string name)
    {
        var bytes = Encoding.Latin1.GetBytes(name);
        return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : "/" + System.Web.HttpUtility.UrlEncode(bytes);
    }

    private byte[] Git(params string[] arguments)
    {
        var start = new ProcessStartInfo("git", ["-C", _folder, .. arguments]) { RedirectStandardOutput = true };
        using var git = Process.Start(start)!;
        using var output = new MemoryStream();
        git.StandardOutput.BaseStream.CopyTo(output);
        git.WaitForExit();
        return git.ExitCode == 0 ? output.ToArray() : throw new InvalidOperationException($"cannot read the Git repository '{_folder}'");
    }
}
