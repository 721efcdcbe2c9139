namespace MiniMilvus.Storage.Disk;

/// <summary>Knows of exits that the process table cannot show. Until it is disposed, it also lets others prove this process's.</summary>
internal interface IExitWitness : IDisposable
{
    /// <summary>True only if the process with this <see cref="ProcessMark"/> has certainly exited.</summary>
    bool HasExited(string mark);
}
