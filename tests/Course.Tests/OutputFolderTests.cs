using MiniMilvus.Course.Publishing;

namespace MiniMilvus.Course.Tests;

public sealed class OutputFolderTests : IDisposable
{
    private readonly TemporaryFolder _root = new();

    public void Dispose() => _root.Delete();

    [Fact]
    public void Update_replaces_and_deletes_only_unedited_generated_files()
    {
        Write("out/notes", "mine");
        Publish("v1", "page", "stale", "edited");
        Write("out/edited", "mine");
        Publish("v2", "page");
        Assert.Equal(["edited=mine", "notes=mine", "page=v2"], Contents());
    }

    [Theory]
    [InlineData("page")]
    [InlineData("new")]
    [InlineData("folder")]
    public void File_of_the_user_in_the_way_stops_the_whole_update(string file)
    {
        Publish("v1", "a", "page", "stale");
        Write($"out/{file}", "mine");
        var before = Contents();
        Assert.Contains("Nothing was written", Assert.Throws<IOException>(() => Publish("v2", "a", "page", "new", "folder/page")).Message);
        Assert.Equal(before, Contents());
    }

    [Fact]
    public void Damaged_manifest_deletes_nothing_outside_the_folder()
    {
        Publish("v1", "page");
        Write("out/.manifest", File.ReadAllText(Full("out/.manifest")).Replace("page", "../v1/page") + "garbage");
        Publish("v2", "other");
        Assert.True(File.Exists(Full("v1/page")));
    }

    private string Full(string path) => Path.Combine(_root.Path, path);

    private string[] Contents() => [.. new DirectoryInfo(Full("out")).GetFiles().Where(file => file.Name != ".manifest")
        .Select(file => $"{file.Name}={File.ReadAllText(file.FullName)}").Order()];

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Full(path))!);
        File.WriteAllText(Full(path), text);
    }

    private void Publish(string version, params string[] files)
    {
        Array.ForEach(files, file => Write($"{version}/{file}", version));
        new OutputFolder(Full("out"), ".manifest").UpdateFrom(Full(version));
    }
}
