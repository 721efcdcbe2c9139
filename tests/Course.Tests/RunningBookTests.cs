using MiniMilvus.Course.Publishing;

namespace MiniMilvus.Course.Tests;

public sealed class RunningBookTests
{
    [Fact]
    public void Program_can_be_rebuilt_while_its_files_are_in_use()
    {
        using var folder = new DataFolder();
        var program = Path.Combine(Directory.CreateDirectory(folder.Path).FullName, "MiniMilvus.Course.dll");
        File.WriteAllText(program, "old");
        using var running = new StreamReader(File.Open(program, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete));

        PublishCommands.Unlock(folder.Path);

        Assert.Equal("old", File.ReadAllText(program));
        File.WriteAllText(program, "new");
        Assert.Equal("old", running.ReadToEnd());
    }
}
