using Apache.Arrow;

namespace MiniMilvus.Maintenance.Export;

/// <summary>Writes batches of rows in a file format. It does not own its stream.</summary>
internal interface IRowWriter : IDisposable
{
    /// <summary>The batch is not used after the call returns.</summary>
    void Write(RecordBatch rows);

    /// <summary>Writes what is still buffered. The file is incomplete until then.</summary>
    void Complete();
}
