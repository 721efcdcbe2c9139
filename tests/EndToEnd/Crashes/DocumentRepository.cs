namespace MiniMilvus.EndToEnd;

/// <summary>A Git repository, and the passages that an index of its working tree must have.</summary>
internal sealed class DocumentRepository(string folder)
{
    public string Folder => folder;

    /// <summary>The paragraphs of each document that has any.</summary>
    public Dictionary<string, string[]> Documents { get; } = [];

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(folder);
        await GitAsync("init", "--initial-branch", "main");
    }

    public void Write(string path, params string[] paragraphs)
    {
        var file = Path.Combine(folder, path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, string.Join("\n\n", paragraphs));
        Documents.Remove(path);
        if (paragraphs.Length > 0)
        {
            Documents[path] = paragraphs;
        }
    }

    public void Delete(string path)
    {
        File.Delete(Path.Combine(folder, path));
        Documents.Remove(path);
    }

    public void Rename(string path, string newPath)
    {
        Write(newPath, Documents[path]);
        Delete(path);
    }

    /// <summary>Most documents change only a few times, so that a later commit does not repair a lost change.</summary>
    public void ChangeRandomly(Random random)
    {
        var newPath = $"folder{random.Next(3)}/{random.Next()}.md";
        var path = Documents.Count == 0 ? null : Documents.Keys.ElementAt(random.Next(Documents.Count));
        switch (path is null ? -1 : random.Next(6))
        {
            case 0:
                Delete(path!);
                break;
            case 1:
                Rename(path!, newPath);
                break;
            case 2 or 3:
                Write(path!, [.. Documents[path!].Where(_ => random.Next(2) == 0), .. Paragraphs(random.Next(2))]);
                break;
            default:
                Write(newPath, Paragraphs(random.Next(1, 5)));
                break;
        }

        string[] Paragraphs(int count) => [.. Enumerable.Range(0, count).Select(_ => $"crate {random.Next()} shelf {random.Next(99)}")];
    }

    public async Task CommitAsync(params string[] options)
    {
        await GitAsync("add", "--all");
        await GitAsync(["commit", "--allow-empty", "--message", "change", .. options]);
    }

    public async Task<string> GitAsync(params string[] arguments)
    {
        var (code, output) = await Tools.RunAsync(
            TimeSpan.FromMinutes(1), "git", ["-c", "user.name=Test", "-c", "user.email=test@example.com", .. arguments], folder,
            ("GIT_CONFIG_GLOBAL", Path.Combine(folder, ".git/none")), ("GIT_CONFIG_NOSYSTEM", "1"));
        Assert.True(code == 0, output);
        return output.Trim();
    }
}
